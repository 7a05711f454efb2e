<?xml version="1.0" encoding="UTF-8"?>
<!-- The Contact has the user of the Request-URI, so the caller learns which phone it has reached. -->
<scenario name="answer">
<recv request="INVITE"><action><ereg regexp="sip:[^@]*@" search_in="msg" assign_to="user"/></action></recv>
<send retrans="500"><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_Record-Route:]
[last_From:]
[last_To:];tag=callee
[last_Call-ID:]
[last_CSeq:]
Contact: <[$user][local_ip]:[local_port];transport=[transport]>
Content-Length: 0

]]></send>
<recv request="ACK" optional="true"/>
<recv request="BYE"/>
<send><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_From:]
[last_To:]
[last_Call-ID:]
[last_CSeq:]
Content-Length: 0

]]></send>
<timewait milliseconds="4000"/>
</scenario>
