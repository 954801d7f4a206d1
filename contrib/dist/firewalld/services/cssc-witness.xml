<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>cssc-witness</short>
  <description>The nodes of cssc clusters connect to their witness on this port, to ask for its vote.</description>
  <port protocol="tcp" port="7948"/>
</service>
