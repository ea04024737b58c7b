//! From a JAAS entry to the credentials of MIT Kerberos.

use std::ffi::{CStr, CString, OsStr};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use klamm_base::lock::Mutex;
use klamm_security::sasl::kerberos::{Initiator, Kerberos, KerberosLogin, NameRules};
use klamm_security::sasl::{Acceptor, SetupFault};

use crate::client::{Principal, Store};
use crate::ffi::{Credential, Name, Usage};
use crate::server::Service;

const JAVA_CONFIG: &str = "java.security.krb5.conf";
const CONFIG_VARIABLE: &str = "KRB5_CONFIG";
const DEFAULT_CONFIG: &str = "/etc/krb5.conf";
/// The principal that makes the server accept tickets for all principals of its keytab, as in Java.
const ANY_PRINCIPAL: &str = "*";

pub struct Mit;

impl Kerberos for Mit {
    fn acceptor(&self, login: KerberosLogin, rules: NameRules) -> Result<Arc<dyn Acceptor>, SetupFault> {
        check_config()?;
        let (true, Some(principal)) = (login.uses_keytab, &login.principal) else {
            let remedy = "add useKeyTab=true, keyTab and principal";
            return Err(SetupFault::new(&login.source, "a listener needs the keys of its principal", remedy));
        };
        let fault =
            |cause| SetupFault::new(&login.source, cause, "check keyTab and principal with `klist -k`");
        let name =
            (principal != ANY_PRINCIPAL).then(|| Name::principal(principal)).transpose().map_err(fault)?;
        let credential =
            Credential::acquire(name.as_ref(), Usage::Accept, &keytab(&login, c"keytab")?).map_err(fault)?;
        Ok(Arc::new(Service { credential, rules, default_realm: default_realm() }))
    }

    fn initiator(&self, login: KerberosLogin) -> Result<Arc<dyn Initiator>, SetupFault> {
        static CACHES: AtomicU64 = AtomicU64::new(0);
        check_config()?;
        let Some(service) = login.service.clone() else {
            let remedy = "set it to the first part of the brokers' principals, usually kafka";
            return Err(SetupFault::new("sasl.kerberos.service.name", "it is not set", remedy));
        };
        let mut stores = Vec::new();
        if login.uses_ticket_cache {
            let cache = login.ticket_cache.iter().map(|name| pair(&login, c"ccache", name.as_ref()));
            stores.push(cache.collect::<Result<_, _>>()?);
        }
        if login.uses_keytab {
            // The tickets stay in this process, and the user's own cache is left alone.
            let cache = format!("MEMORY:klamm-{}", CACHES.fetch_add(1, Ordering::Relaxed));
            stores.push(
                [keytab(&login, c"client_keytab")?, vec![pair(&login, c"ccache", cache.as_ref())?]].concat(),
            );
        }
        Ok(Arc::new(Principal { name: login.principal, service, stores: Mutex::new(stores) }))
    }
}

/// Empty for the default keytab.
fn keytab(login: &KerberosLogin, key: &'static CStr) -> Result<Store, SetupFault> {
    let Some(path) = &login.keytab else { return Ok(Vec::new()) };
    if let Err(error) = std::fs::File::open(path) {
        let cause = format!("cannot read the keytab {}: {error}", path.display());
        return Err(SetupFault::new(&login.source, cause, "correct keyTab, or the permissions of the file"));
    }
    let mut name = OsStr::new("FILE:").to_owned();
    name.push(path);
    Ok(vec![pair(login, key, &name)?])
}

fn pair(
    login: &KerberosLogin,
    key: &'static CStr,
    value: &OsStr,
) -> Result<(&'static CStr, CString), SetupFault> {
    let fault = |_| SetupFault::new(&login.source, "a path contains the character NUL", "remove it");
    Ok((key, CString::new(value.as_bytes()).map_err(fault)?))
}

/// Empty if `krb5.conf` has none; the rule `DEFAULT` then applies to no principal.
fn default_realm() -> String {
    let name = Name::principal("x").and_then(|name| name.text()).unwrap_or_default();
    name.split_once('@').map(|(_, realm)| realm.to_owned()).unwrap_or_default()
}

/// The library finds its configuration only through its own variable. Another file could trust other realms.
fn check_config() -> Result<(), SetupFault> {
    let variables = klamm_config::environment::text_variables(std::env::vars_os());
    let used = variables.get(CONFIG_VARIABLE).map_or(DEFAULT_CONFIG, String::as_str);
    match klamm_config::jvm::system_property(&variables, JAVA_CONFIG) {
        Some(wanted) if Path::new(wanted) != Path::new(used) => Err(SetupFault::new(
            format!("-D{JAVA_CONFIG}"),
            format!("MIT Kerberos would read {used} instead"),
            format!("set the variable {CONFIG_VARIABLE}={wanted}"),
        )),
        _ => Ok(()),
    }
}
