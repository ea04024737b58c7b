//! Reads the options of a service in a process of its own from its properties.

use klamm_client_core::Security;
use klamm_java::java_trim;
use klamm_java::properties::Properties;
use klamm_security::acl::Policy;
use klamm_security::sasl::Mechanism;

use crate::options::Authority;

/// The names that a service has for the settings of access. Errors are whole lines.
pub struct SettingNames {
    /// NONE, BASIC or BEARER.
    pub method: &'static str,
    pub mechanisms: &'static str,
    pub subject_claim: &'static str,
    pub super_users: &'static str,
    pub allow_everyone: &'static str,
    /// The prefix of the settings with which the service connects to the cluster.
    pub client_prefix: &'static str,
}

impl SettingNames {
    /// The cluster as the authority, with the brokers' settings for ACLs repeated in `properties`.
    pub fn authority(&self, properties: &Properties) -> Authority {
        let policy = Policy {
            super_users: list(properties, self.super_users, ';').map(str::to_owned).collect(),
            allows_without_acl: text(properties, self.allow_everyone)
                .is_some_and(|it| it.eq_ignore_ascii_case("true")),
            ..Policy::default()
        };
        Authority::Cluster {
            policy,
            subject_claim: text(properties, self.subject_claim).unwrap_or("sub").to_owned(),
        }
    }

    /// The mechanisms that check credentials; none with the method NONE.
    ///
    /// # Errors
    /// The settings are invalid, or the service does not connect with SASL.
    pub fn mechanisms(&self, properties: &Properties, security: &Security) -> Result<Vec<Mechanism>, String> {
        let SettingNames { method, mechanisms, client_prefix, .. } = *self;
        let is_listed = text(properties, mechanisms).is_some();
        match text(properties, method).unwrap_or("NONE").to_ascii_uppercase().as_str() {
            "NONE" if is_listed => {
                return Err(format!(
                    "{mechanisms} has no effect without {method}; set that to BASIC or BEARER"
                ));
            }
            "NONE" => return Ok(Vec::new()),
            "BASIC" | "BEARER" if security.protocol().starts_with("SASL") => {}
            "BASIC" | "BEARER" => {
                return Err(format!(
                    "{method} checks credentials by logging in to the cluster; set {client_prefix}security.protocol to \
                     SASL_SSL or SASL_PLAINTEXT"
                ));
            }
            _ => return Err(format!("{method} is none of NONE, BASIC and BEARER")),
        }
        let name = if is_listed { mechanisms } else { &format!("{client_prefix}sasl.mechanism") };
        let usable = |name| Mechanism::from_name(name).filter(|mechanism| *mechanism != Mechanism::Gssapi);
        let found: Option<Vec<_>> = list(properties, name, ',').map(usable).collect();
        found.filter(|found| !found.is_empty()).ok_or_else(|| {
            format!("set {mechanisms} to those of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER that the cluster has")
        })
    }
}

fn text<'a>(properties: &'a Properties, name: &str) -> Option<&'a str> {
    properties.get(name).map(|text| java_trim(text)).filter(|text| !text.is_empty())
}

fn list<'a>(
    properties: &'a Properties,
    name: &str,
    separator: char,
) -> impl Iterator<Item = &'a str> + use<'a> {
    text(properties, name)
        .unwrap_or_default()
        .split(separator)
        .map(java_trim)
        .filter(|entry| !entry.is_empty())
}
