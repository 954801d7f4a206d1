#INCLUDE common.sh

#INCLUDE upgrade.sh

#INCLUDE compat.sh

refuse_old_agent
announce_ended_keys "$(cssc-agent --version 2>/dev/null | cut -d ' ' -f 2)"
