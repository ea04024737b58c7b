//! Where and how to connect.

use std::path::PathBuf;
use std::time::Duration;

use klamm_config::tls::Password;

/// The options of a connection. `Debug` hides the passwords.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// A name or an IP address.
    pub host: String,
    pub port: u16,
    pub user: String,
    pub password: Option<Password>,
    pub database: String,
    /// Further startup parameters: `replication`, `application_name`, `options`, or any setting of the server.
    pub parameters: Vec<(String, String)>,
    pub ssl: SslOptions,
    /// Maximum time from the name lookup until the end of the login.
    pub connect_timeout: Duration,
    /// Maximum time that a call waits while no byte is sent or received.
    pub timeout: Duration,
    /// Whether the system checks that an idle server still exists.
    pub keepalive: bool,
}

impl Options {
    /// No password, [`SslMode::Prefer`], keepalive, 30 seconds to connect, and a timeout of 10 minutes.
    pub fn new(host: &str, port: u16, user: &str, database: &str) -> Options {
        Options {
            host: host.to_owned(),
            port,
            user: user.to_owned(),
            password: None,
            database: database.to_owned(),
            parameters: Vec::new(),
            ssl: SslOptions::default(),
            connect_timeout: Duration::from_secs(30),
            timeout: Duration::from_secs(600),
            keepalive: true,
        }
    }
}

/// The TLS options, with the meanings that they have in PostgreSQL's JDBC driver.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SslOptions {
    pub mode: SslMode,
    /// `sslrootcert`: the trusted authorities, as PEM or DER. Without it, those of the system are trusted.
    pub root_certificate: Option<PathBuf>,
    /// `sslcert`: the client's certificate, as PEM or DER. Not needed if the file of the key contains it.
    pub certificate: Option<PathBuf>,
    /// `sslkey`: the client's key, as PEM, as PKCS #8 in DER, or as PKCS #12 in a file named `*.p12` or `*.pfx`.
    pub key: Option<PathBuf>,
    /// `sslpassword`
    pub key_password: Option<Password>,
}

/// `sslmode`. Only the last two check the server's certificate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SslMode {
    Disable,
    /// TLS only if the server refuses a connection without it.
    Allow,
    /// TLS unless the server lacks or refuses it.
    #[default]
    Prefer,
    Require,
    VerifyCa,
    /// Also checks the host name.
    VerifyFull,
}

impl SslMode {
    /// The values of `sslmode`, in the order of the variants.
    pub const NAMES: [&str; 6] = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"];

    /// Ignores the case.
    pub fn parse(name: &str) -> Option<SslMode> {
        use SslMode::{Allow, Disable, Prefer, Require, VerifyCa, VerifyFull};
        let at = SslMode::NAMES.iter().position(|known| known.eq_ignore_ascii_case(name))?;
        Some([Disable, Allow, Prefer, Require, VerifyCa, VerifyFull][at])
    }
}
