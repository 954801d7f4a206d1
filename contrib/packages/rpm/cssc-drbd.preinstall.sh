#INCLUDE common.sh

#INCLUDE upgrade.sh

refuse_old_agent
