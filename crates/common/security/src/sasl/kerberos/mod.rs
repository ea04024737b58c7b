//! What GSSAPI needs besides a Kerberos library: its settings, and the names of users. The crate `gssapi` has the library,
//! because it reads files and asks the KDC.

mod library;
mod login;
mod rules;

pub use library::{Initiator, Kerberos};
pub(super) use library::{available, not_built};
pub use login::KerberosLogin;
pub use rules::NameRules;
