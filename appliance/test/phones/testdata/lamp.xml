<?xml version="1.0" encoding="UTF-8"?>
<!-- The user is -s, the password -ap; the key watched is the lamp's user. Prints each NOTIFY. -->
<scenario name="busy lamp">
<send retrans="500"><![CDATA[
REGISTER sip:[remote_ip] SIP/2.0
Via: SIP/2.0/[transport] [local_ip]:[local_port];branch=[branch]
Max-Forwards: 70
From: <sip:[service]@[remote_ip]>;tag=[pid]
To: <sip:[service]@[remote_ip]>
Call-ID: [call_id]
CSeq: 1 REGISTER
Contact: <sip:[service]@[local_ip]:[local_port];transport=[transport]>
Content-Length: 0

]]></send>
<recv response="100" optional="true"/>
<recv response="401" auth="true"/>
<send retrans="500"><![CDATA[
REGISTER sip:[remote_ip] SIP/2.0
Via: SIP/2.0/[transport] [local_ip]:[local_port];branch=[branch]
Max-Forwards: 70
From: <sip:[service]@[remote_ip]>;tag=[pid]
To: <sip:[service]@[remote_ip]>
Call-ID: [call_id]
CSeq: 2 REGISTER
Contact: <sip:[service]@[local_ip]:[local_port];transport=[transport]>
[authentication]
Content-Length: 0

]]></send>
<recv response="100" optional="true"/>
<recv response="200"/>
<send retrans="500"><![CDATA[
SUBSCRIBE sip:[watched]@[remote_ip] SIP/2.0
Via: SIP/2.0/[transport] [local_ip]:[local_port];branch=[branch]
Max-Forwards: 70
From: <sip:[service]@[remote_ip]>;tag=lamp
To: <sip:[watched]@[remote_ip]>
Call-ID: [call_id]
CSeq: 3 SUBSCRIBE
Contact: <sip:[service]@[local_ip]:[local_port];transport=[transport]>
Event: dialog
Accept: application/dialog-info+xml
Expires: 3600
Content-Length: 0

]]></send>
<label id="next"/>
<recv response="200" optional="true"/>
<recv request="NOTIFY">
  <action>
    <ereg regexp="[0-9]+" search_in="hdr" header="CSeq:" check_it="true" assign_to="cseq"/>
    <ereg regexp="version=.([0-9]+). state=.full.*state.(early|confirmed|terminated)" search_in="body" check_it="true" assign_to="all,version,state"/>
    <log message="lamp [$cseq] [$version] [$state]"/>
  </action>
</recv>
<send next="next"><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_From:]
[last_To:]
[last_Call-ID:]
[last_CSeq:]
Content-Length: 0

]]></send>
<Reference variables="all"/>
</scenario>
