<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields: user, credentials. Registers, refreshes with the same nonce, and removes the contact. -->
<scenario name="refresh: REGISTER 401, REGISTER 200 three times">
<send retrans="500"><![CDATA[
REGISTER sip:acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]r[call_number]
To: <sip:[field0]@acceptance.test>
Call-ID: [call_id]
CSeq: 1 REGISTER
Contact: <sip:[field0]@[local_ip]:[local_port]>
Expires: 600
Supported: path
Content-Length: 0

]]></send>
<recv response="401" auth="true"/>
<send retrans="500"><![CDATA[
REGISTER sip:acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]r[call_number]
To: <sip:[field0]@acceptance.test>
Call-ID: [call_id]
CSeq: 2 REGISTER
Contact: <sip:[field0]@[local_ip]:[local_port]>
Expires: 600
[field1]
Supported: path
Content-Length: 0

]]></send>
<recv response="200">
  <action>
    <ereg regexp="sip:refresh[^;]*;expires=600" search_in="hdr" header="Contact:" check_it="true" assign_to="first"/>
  </action>
</recv>
<send retrans="500"><![CDATA[
REGISTER sip:acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]r[call_number]
To: <sip:[field0]@acceptance.test>
Call-ID: [call_id]
CSeq: 3 REGISTER
Contact: <sip:[field0]@[local_ip]:[local_port]>;expires=1200
[field1]
Supported: path
Content-Length: 0

]]></send>
<recv response="200">
  <action>
    <ereg regexp="sip:refresh[^;]*;expires=1200" search_in="hdr" header="Contact:" check_it="true" assign_to="second"/>
  </action>
</recv>
<send retrans="500"><![CDATA[
REGISTER sip:acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]r[call_number]
To: <sip:[field0]@acceptance.test>
Call-ID: [call_id]
CSeq: 4 REGISTER
Contact: <sip:[field0]@[local_ip]:[local_port]>
Expires: 0
[field1]
Supported: path
Content-Length: 0

]]></send>
<recv response="200">
  <action>
    <ereg regexp="Contact:" search_in="msg" check_it_inverse="true" assign_to="third"/>
  </action>
</recv>
<Reference variables="first,second,third"/>
</scenario>
