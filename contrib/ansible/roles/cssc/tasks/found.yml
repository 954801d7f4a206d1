# No agent has answered for a cluster of several nodes. The file may only create one if it is certain that none exists.

- name: Found the cluster on one host
  run_once: true
  block:
    - name: Check the file
      ansible.builtin.command:
        cmd: cssc verify cssc.toml
        chdir: "{{ cssc_host.directory }}"
      when: cssc_host.has_cssc
      check_mode: false
      changed_when: false

    - name: Require an answer from every host and every node
      vars:
        cssc_missing: >-
          {{ ansible_play_hosts_all | difference(cssc_hosts | map(attribute='host'))
             | union(cssc_settings.node | map(attribute='name') | difference(cssc_hosts | map(attribute='node'))) | sort }}
      ansible.builtin.fail:
        msg: >-
          Refusing to found a cluster, because {{ cssc_missing | join(', ') }} did not answer and may be in one already.
          Every [[node]] must be the host name of a reachable host of this play, without --limit or serial.
      when: cssc_missing | length > 0

    # The exception is one running cluster of one, which the file extends.
    - name: Require that no host has been in a cluster
      ansible.builtin.fail:
        msg: >-
          Refusing to found a cluster, because /etc/cssc/cssc.toml exists on {{ cssc_configured | map(attribute='host') | join(', ') }}.
          If that is the cluster, run there: systemctl start cssc-agent
      when: cssc_configured | length > 1 or cssc_configured | rejectattr('has_agent') | list | length > 0

    - name: Choose the founder
      ansible.builtin.set_fact:
        cssc_leader: "{{ (cssc_configured + cssc_hosts | selectattr('node', '==', cssc_first_node) | list) | first }}"

    # Its output has the token.
    - name: Run cssc init
      ansible.builtin.shell:
        cmd: "{{ cssc_init }} >/dev/null"
      delegate_to: "{{ cssc_leader.host }}"
      when: not cssc_leader.has_file

    - name: Show the plan of the new cluster
      ansible.builtin.debug:
        msg:
          - "run on {{ cssc_leader.host }}: {{ cssc_init }}"
          - join the other hosts, and apply {{ cssc_config }}
      changed_when: true
      when: ansible_check_mode and not cssc_leader.has_file
