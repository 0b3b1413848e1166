# ansible-playbook -i hosts -e koi_package=$PWD/koi.deb cluster.yml
# The inventory names the hosts as they reach each other, the preferred leader first:
#   [koi]
#   a
#   b
#   [koi_witnesses]
#   c
# The login must be root, or have passwordless sudo. roles/koi/defaults/main.yml describes the variables.
# The role runs `koi-setup apply`, which changes and upgrades one host at a time. So the play needs no `serial`.
- hosts: koi:koi_witnesses
  gather_facts: false
  roles: [koi]
