# Adapts the links in a line of Markdown to the package, which has no tests or benchmarks, and has the licence in the
# file copyright. Run by the file rules, with perl -p.
s{\[([^\]]*)\]\((?:\.\./)*((?:test|bench)/[^)#]*)[^)]*\)}{$1 (`$2` in the repository)}g;
s{\]\(LICENSE\)}{](copyright)}g;
