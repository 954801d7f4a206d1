cssc_text: >-
  {{ lookup('ansible.builtin.template', cssc_config) if cssc_config.endswith('.j2')
     else lookup('ansible.builtin.file', cssc_config, rstrip=false) }}
cssc_dry_run: "{{ '--dry-run' if ansible_check_mode else '' }}"

# What the hosts have answered. One that is unreachable, has failed or is in a later batch is missing.
cssc_hosts: "{{ ansible_play_hosts | map('extract', hostvars) | selectattr('cssc_host', 'defined') | map(attribute='cssc_host') | list }}"
cssc_configured: "{{ cssc_hosts | selectattr('has_file') | list }}"
cssc_members: "{{ cssc_hosts | selectattr('is_member') | list }}"
# False only while --check plans a new cluster.
cssc_has_cluster: "{{ not ansible_check_mode or cssc_configured | length > 0 }}"

# Only for a new cluster: cssc init takes the name and the nodes as arguments, and runs on the first eligible node.
cssc_settings: "{{ cssc_text | cssc_from_toml }}"
cssc_voting_only: "{{ cssc_settings.node | selectattr('eligible', 'defined') | rejectattr('eligible') | map(attribute='name') | list }}"
cssc_first_node: "{{ cssc_settings.node | map(attribute='name') | reject('in', cssc_voting_only) | first }}"
cssc_init: >-
  cssc init {{ cssc_settings.cluster.name | default('local') | quote }}
  {%- for node in cssc_settings.node %} {{ (node.name ~ '=' ~ ([node.address] + node.more_addresses | default([])) | join(',')) | quote }}
  {%- endfor %}
  {%- for name in cssc_voting_only %} --witness {{ name | quote }}{% endfor %}
