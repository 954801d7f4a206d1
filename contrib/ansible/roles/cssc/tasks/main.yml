- name: Read the host name and the package manager
  ansible.builtin.setup:
    gather_subset: [min]

- name: Create a temporary directory
  ansible.builtin.tempfile:
    state: directory
    prefix: cssc-ansible.
  register: cssc_temporary
  check_mode: false
  changed_when: false

- name: Converge the cluster
  block:
    - name: Copy the configuration there
      ansible.builtin.copy:
        content: "{{ cssc_text }}"
        dest: "{{ cssc_temporary.path }}/cssc.toml"
        mode: "0600"
      check_mode: false
      changed_when: false
      diff: false

    - ansible.builtin.import_tasks: install.yml
    - ansible.builtin.import_tasks: inspect.yml

    - name: Found the cluster
      ansible.builtin.include_tasks: found.yml
      when: cssc_members | length == 0

    - name: Choose the host that speaks for the cluster
      ansible.builtin.set_fact:
        cssc_leader: "{{ cssc_members | sort(attribute='is_master', reverse=true) | first }}"
      when: cssc_members | length > 0
      run_once: true

    # A reinstalled host joins first, because the change may need its vote. A new host is refused until the cluster lists it.
    - name: Join before the change
      ansible.builtin.include_tasks: join.yml
      vars:
        cssc_may_wait: true
      when: cssc_has_cluster and inventory_hostname != cssc_leader.host

    - name: Apply the file
      ansible.builtin.shell:
        cmd: cssc apply cssc.toml --json --yes --reason {{ cssc_reason | quote }} {{ cssc_dry_run }}
        chdir: "{{ cssc_leader.directory }}"
      register: cssc_apply
      changed_when: cssc_apply.stdout != '' and (cssc_apply.stdout | from_json).changed
      when: cssc_has_cluster
      delegate_to: "{{ cssc_leader.host }}"
      run_once: true
      check_mode: false

    - name: Show the plan of the change
      ansible.builtin.debug:
        msg: "{{ (cssc_apply.stdout | from_json).plan }}"
      when: cssc_apply is changed
      run_once: true

    - name: Join after the change
      ansible.builtin.include_tasks: join.yml
      vars:
        cssc_may_wait: "{{ ansible_check_mode and cssc_apply is changed }}"
      when: cssc_has_cluster and inventory_hostname != cssc_leader.host and cssc_join.rc | default(4) != 0

  always:
    - name: Remove the temporary directory
      ansible.builtin.file:
        path: "{{ cssc_temporary.path }}"
        state: absent
      check_mode: false
      changed_when: false
