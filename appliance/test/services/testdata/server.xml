<?xml version="1.0" encoding="UTF-8"?>
{{- define "response"}}
[$vias]
[$from]
[$to];tag=server
Call-ID: [call_id]
[$cseq]
{{- end}}
{{- define "answer"}}
<send retrans="500"><![CDATA[
SIP/2.0 200 OK{{template "response"}}
[$routes]
Contact: <sip:[local_ip]:[local_port];transport=[transport]>
Content-Type: application/sdp
Content-Length: [len]

[$sdp]
]]></send>
<recv request="ACK"/>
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
{{- end}}
{{- define "second leg"}}
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch]
From: <sip:alice@ims.test>;tag=second
Call-ID: second///[call_id]
Max-Forwards: 70
{{- end}}
<scenario name="application server">
<recv request="INVITE"><action>
  <ereg regexp="sip:[a-z2-7]*@[0-9.:]*;lr;[A-Za-z0-9_=;-]*odi=[A-Za-z0-9_-]*" search_in="msg" check_it="true" assign_to="odi"/>
  <ereg regexp="sescase={{.Case}};regstate=reg" search_in="hdr" header="P-Served-User:" check_it="true" assign_to="served"/>
  <ereg regexp="v=0.*[a-z0-9]" search_in="body" assign_to="sdp"/>
</action></recv>
<nop><action>
  <assignstr assign_to="vias" value="[last_Via:]"/>
  <assignstr assign_to="routes" value="[last_Record-Route:]"/>
  <assignstr assign_to="from" value="[last_From:]"/>
  <assignstr assign_to="to" value="[last_To:]"/>
  <assignstr assign_to="cseq" value="[last_CSeq:]"/>
  <assignstr assign_to="contact" value="[last_Contact:]"/>
</action></nop>
{{- if ne .Kind "silent"}}
<send><![CDATA[
SIP/2.0 100 Trying{{template "response"}}
Content-Length: 0

]]></send>
{{- end}}
<nop><action><log message="[call_id]"/></action></nop>
{{- if ne .Kind "tcp"}}
<!-- The test's signal to go on. -->
<recv request="INFO"/>
{{- end}}

{{- if or (eq .Kind "redirect") (eq .Kind "failing")}}
<send retrans="500"><![CDATA[
SIP/2.0 {{if eq .Kind "failing"}}503 Service Unavailable{{else}}302 Moved Temporarily{{end}}{{template "response"}}
Contact: <sip:carol@ims.test>
Content-Length: 0

]]></send>
<recv request="ACK"/>

{{- else if or (eq .Kind "endpoint") (eq .Kind "tcp")}}{{template "answer"}}

{{- else if eq .Kind "proxy"}}
<send retrans="500"><![CDATA[
INVITE sip:bob@ims.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch]
[$vias]
Route: <[$odi]>
[$routes]
[$from]
[$to]
Call-ID: [call_id]
[$cseq]
[$contact]
P-Asserted-Identity: <sip:proxy@ims.test>
Max-Forwards: 60
Content-Type: application/sdp
Content-Length: [len]

[$sdp]
]]></send>
<recv response="100" optional="true"/>
<recv response="180" optional="true"/>
<recv response="200"><action><ereg regexp="v=0.*[a-z0-9]" search_in="body" assign_to="sdp"/></action></recv>
<send><![CDATA[
SIP/2.0 200 OK
[$vias]
[last_Record-Route:]
[last_From:]
[last_To:]
[last_Call-ID:]
[last_CSeq:]
[last_Contact:]
Content-Type: application/sdp
Content-Length: [len]

[$sdp]
]]></send>

{{- else if eq .Kind "b2bua"}}
<send retrans="500"><![CDATA[
INVITE sip:bob@ims.test SIP/2.0{{template "second leg"}}
Route: <[$odi]>
To: <sip:bob@ims.test>
CSeq: 1 INVITE
Contact: <sip:[local_ip]:[local_port]>
P-Asserted-Identity: <sip:b2bua@ims.test>
Content-Type: application/sdp
Content-Length: [len]

[$sdp]
]]></send>
<recv response="100" optional="true"/>
<recv response="180" optional="true"/>
<recv response="200" rrs="true"><action>
  <ereg regexp="v=0.*[a-z0-9]" search_in="body" assign_to="sdp"/>
</action></recv>
<nop><action><assignstr assign_to="callee" value="[last_To:]"/></action></nop>
<send><![CDATA[
ACK [next_url] SIP/2.0{{template "second leg"}}
[routes]
[$callee]
CSeq: 1 ACK
Content-Length: 0

]]></send>
{{- template "answer"}}
<send retrans="500"><![CDATA[
BYE [next_url] SIP/2.0{{template "second leg"}}
[routes]
[$callee]
CSeq: 2 BYE
Content-Length: 0

]]></send>
<recv response="200"/>
{{- end}}
<Reference variables="odi,served,sdp,vias,routes,from,to,cseq,contact"/>
</scenario>
