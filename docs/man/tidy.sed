# Corrects the output of lowdown, which differs between versions. Run it with sed -E -z.

# A terminal does not show the font for code, so code becomes bold, and examples are indented.
s/\\f(C|\(C[RI])/\\fB/g
s/\n\.EX\n/\n.RS 4\n.EX\n/g
s/\n\.EE\n/\n.EE\n.RE\n/g

# whatis(1) needs a heading on one line, and mandoc warns of a paragraph macro after a heading.
s/\n(\.S[HS])\n/\n\1 /g
s/(\n\.S[HS] [^\n]*)\n\.[LP]P/\1/g
