# The files in src/ that may use the codes of some reasons, and why that is no grading. See grading.ts.

# These choose words, advice or a view.
cli/confetctl/commands/status/explanation/history.ts: NotIncluded
fleet/requests/control.ts: Modified
ui/views/hosts/file-change.tsx: Modified
ui/views/hosts/problems.tsx: Modified

# These keep a problem from being told twice.
cli/confetctl/commands/status/files/other-problems.ts: SourceLost ConfigInvalid HostWarning
cli/confetctl/commands/status/hosts/overview.ts: NoLeader StoreFull
fleet/hosts/causes.ts: ServiceCrashed
fleet/hosts/entries.ts: ConfigInvalid SourceLost SourceBehind SourceChanged # The last two show a restored store.

# These select the problems that concern a caller, which the table then grades.
cli/confetctl/commands/status/hosts/member-problems.ts: NoLeader MemberDown MemberNotStarted
cli/confetctl/commands/status/hosts/selection.ts: SourceLost RendererDown
fleet/hosts/details.ts: HostWarning
server/methods/render-redaction.ts: SourceLost

# These decide whether to wait longer.
fleet/hosts/first-write.ts: HookWaiting
fleet/requests/ephemeral.ts: NotRunning ServiceCrashed
fleet/requests/wait.ts: BackendDown
