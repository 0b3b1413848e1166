// Tests which owners of a volume's files are compared between the hosts.
import test from 'ava';
import { ownerFault, ownersIn, ownersOnMaster, ownerText } from './owners.ts';

test('V11: root, dynamic users, unknown numbers and odd names are left out', (t) => {
  const found = `passwd:root:0 group:root:0
    passwd:git:104 group:git:107
    passwd:git:104 group:nogroup:65534
    passwd:999:999 passwd:app:61200 passwd:$(reboot):5 passwd:-x:6`;
  t.deepEqual(ownersIn(found).map(ownerText), ['group:git:107', 'passwd:git:104']);
});

test('V11: the owners of a volume with many users fit into the stored value', (t) => {
  const many = Array.from({ length: 500 }, (_, n) => `passwd:${'u'.repeat(29)}${n}:${4e9 + n}`);
  const { owners, unnamed } = ownersOnMaster(`${many.join(' ')} passwd:git:104`, []);
  t.true(owners.map(ownerText).join(' ').length <= 750);
  t.like(owners, [{ name: 'git' }]);
  t.deepEqual(unnamed, [{ table: 'passwd', from: 4e9 + owners.length - 1, to: 4e9 + 499 }]);
});

test('V11: the remedy names the commands', (t) => {
  t.regex(
    ownerFault(ownersIn('passwd:git:104 group:git:107'), false) ?? '',
    /^on the volume, the group git has the ID 107 and .* 104\..*`groupmod -g 107 git` and `usermod -u 104 git`/,
  );
});

test('V11: a new master with other numbers keeps those of the files, until no file has them', (t) => {
  const git = ownersIn('passwd:git:104');
  for (const listing of ['passwd:104:104 group:mail:8', 'passwd:sshd:104 group:mail:8']) {
    const { owners, strangers } = ownersOnMaster(listing, git);
    t.deepEqual([owners.map(ownerText), strangers], [['group:mail:8', 'passwd:git:104'], git]);
  }
  t.deepEqual(ownersOnMaster('passwd:git:105', git), {
    owners: ownersIn('passwd:git:105'),
    unnamed: [],
    strangers: [],
  });
});
