# An upgrade restarts the agent, so the hosts take turns.

- name: Install the packages by name
  ansible.builtin.package:
    name: "{{ cssc_packages }}"
    fail_on_autoremove: "{{ true if ansible_facts.pkg_mgr == 'apt' else omit }}"  # this is --no-remove
  when: cssc_package_files | length == 0
  throttle: 1

- name: Install the package files
  when: cssc_package_files | length > 0
  vars:
    cssc_copies: "{{ cssc_copied.results | map(attribute='dest') | list }}"
  block:
    - name: Copy the package files
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: "{{ cssc_temporary.path }}/{{ item | basename }}"
        mode: "0644"
      loop: "{{ cssc_package_files }}"
      register: cssc_copied
      check_mode: false
      changed_when: false
      diff: false

    # The module apt cannot install files that depend on each other.
    - name: Install them with apt
      ansible.builtin.command:
        argv: "{{ ['apt-get', 'install', '--no-remove', '-oDPkg::Lock::Timeout=60', '--simulate' if ansible_check_mode else '--yes'] + cssc_copies }}"
      environment:
        DEBIAN_FRONTEND: noninteractive
        LC_ALL: C
      register: cssc_apt
      changed_when: cssc_apt.stdout is search('^(Inst|Setting up) ', multiline=true)
      when: ansible_facts.pkg_mgr == 'apt'
      check_mode: false
      throttle: 1

    - name: Install them with dnf
      ansible.builtin.dnf:
        name: "{{ cssc_copies }}"
        disable_gpg_check: true  # "make rpm" does not sign
      when: ansible_facts.pkg_mgr != 'apt'
      throttle: 1
