// A stand-in for MediaWiki with the same units and paths, which is installed in seconds, and a visitor who keeps
// editing it.
import type { Guest } from './guest.ts';

/** The file with the wiki's database password. */
export const PASSWORD_FILE = '/etc/wiki.env';

/** Stores an edit for each request, and answers with its number. */
const SERVER = `import http.server, subprocess
class Wiki(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        sql = "insert into edit () values (); select last_insert_id()"
        line = f"set -a; . ${PASSWORD_FILE}; exec mariadb -u wiki -N wiki -e '{sql}'"
        done = subprocess.run(line, shell=True, capture_output=True)
        self.send_response(500 if done.returncode else 200)
        self.end_headers()
        self.wfile.write(b"sitename " + done.stdout)
http.server.ThreadingHTTPServer(("", 80), Wiki).serve_forever()`;

const VISITOR = `import time, urllib.request
while True:
    try:
        print(urllib.request.urlopen("http://a/", timeout=30).read().split()[1].decode(), flush=True)
    except Exception:
        print("error", flush=True)
    time.sleep(0.5)`;

const writing = (file: string, text: string) => `cat >${file} <<'END'\n${text}\nEND`;

function unitLine(name: string, settings: string): string {
  const text = `[Service]\n${settings}\n[Install]\nWantedBy=multi-user.target`;
  return `${writing(`/etc/systemd/system/${name}.service`, text)}\nsystemctl enable --now ${name}`;
}

/** Installs and starts the programs, as Debian's packages do. */
export function installLine(password: string): string {
  return `set -e
mkdir -p /var/lib/mediawiki/images /etc/mediawiki
touch /etc/mediawiki/LocalSettings.php
ln -s /etc/mediawiki/LocalSettings.php /var/lib/mediawiki
ln -s /bin/true /usr/local/bin/apachectl
echo MYSQL_PWD=${password} >${PASSWORD_FILE}
${writing('/usr/local/bin/wiki.py', SERVER)}
${unitLine('apache2', 'ExecStart=python3 /usr/local/bin/wiki.py')}
${unitLine('php8.4-fpm', 'ExecStart=sleep infinity')}
${unitLine('mediawiki-jobrunner', 'ExecStart=sleep infinity')}`;
}

/** Gives the wiki its database, with the password `right`, and some uploads. */
export const FILL = `apt-get install -y --no-install-recommends mariadb-server &&
  mariadb -e "create database wiki; create table wiki.edit (id serial primary key);
    grant all on wiki.* to wiki@localhost identified by 'right'" &&
  for name in one two three; do echo $name >/var/lib/mediawiki/images/$name; done`;

export async function startVisitor(guest: Guest): Promise<void> {
  await guest.type(`${writing('visitor.py', VISITOR)}
    systemd-run --property StandardOutput=append:/root/visits python3 /root/visitor.py`);
}

/** The result of each visit so far: the number of a confirmed edit, or `error`. */
export async function visitsOf(guest: Guest): Promise<readonly string[]> {
  return (await guest.type('cat visits')).split('\n').filter(Boolean);
}
