/** Messages to clients, for both protocols. */
export const READ_ONLY =
  'confetd: this proxy is read-only (--proxy readonly): send changes to a member, or to a proxy with --proxy on';
export const STOPPING = 'confetd: this proxy is stopping';
export const CIRCLE =
  'confetd: the request came back to this proxy: --advertise-client-urls of the members must lead to members, not to proxies';
