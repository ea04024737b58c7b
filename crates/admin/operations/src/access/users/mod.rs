//! Users with SCRAM credentials.
//!
//! - `credentials`: mechanisms and passwords; `list`; `set`: new users and passwords; `delete`

mod credentials;
mod delete;
mod list;
mod set;

pub use credentials::{Credential, Mechanism, Password};
pub use delete::{DeleteUser, DeletedUser};
pub use list::{User, UserQuery, UserSort, all, list};
pub use set::{CreateUser, SetPassword, UserCredentials};
