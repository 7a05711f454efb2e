<?xml version="1.0" encoding="UTF-8"?>
<!-- HIDDEN is replaced by what the callers are called. -->
<scenario name="callee: learns nothing about the caller">
<recv request="INVITE">
  <action>
    <ereg regexp="P-Asserted-Identity" case_indep="true" search_in="msg" check_it_inverse="true" assign_to="1"/>
    <ereg regexp="HIDDEN000" search_in="msg" check_it_inverse="true" assign_to="2"/>
  </action>
</recv>
<Reference variables="1,2"/>
<send retrans="500"><![CDATA[
SIP/2.0 486 Busy Here
[last_Via:]
[last_Record-Route:]
[last_From:]
[last_To:];tag=[pid]s[call_number]
[last_Call-ID:]
[last_CSeq:]
Content-Length: 0

]]></send>
<recv request="ACK"/>
</scenario>
