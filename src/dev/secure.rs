//! `klamm dev --secure`: clients use TLS and SCRAM and are subject to ACLs; controllers accept only the certificate of the
//! nodes.
//!
//! | In the directory, with mode 0600 | Content |
//! |---|---|
//! | `klamm-secrets.properties` | keys and passwords, created by the first start; the other files are derived from it |
//! | `ca.pem` | certificate of the authority. Its key is not kept, so it signs nothing else |
//! | `node.pem` | key and certificate of all nodes |
//! | `client.properties`, `client.librdkafka` | settings of the super user `admin` |
//! | `app.properties`, `app.librdkafka` | settings of `app`, which has no rights until ACLs give it some |

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use klamm_assembly::{Issued, Profile, Properties, Rng, parse_properties};
use klamm_server::{Clock, OsRng};

use super::files::{at, properties_text, write_private};
use crate::fault::CommandFault;

const SECRETS: &str = "klamm-secrets.properties";
/// Names in [`SECRETS`].
const CA: &str = "ca.certificate";
const NODE_PEM: &str = "node.pem";
const TOKEN_KEY: &str = "delegation.token.secret.key";
/// The user of connections between brokers, and the common name of the nodes' certificate.
const NODE: &str = "node";
/// Users with the names of their files.
const CLIENTS: [(&str, &str); 2] = [("admin", "client"), ("app", "app")];
const USERS: [&str; 3] = [CLIENTS[0].0, CLIENTS[1].0, NODE];
/// The first one is used; the other is for clients that lack it.
const MECHANISMS: [&str; 2] = ["SCRAM-SHA-512", "SCRAM-SHA-256"];

/// The keys and passwords of a directory.
pub struct Secure {
    /// Absolute, since clients run in other directories.
    dir: PathBuf,
    secrets: Properties,
}

impl Secure {
    /// `None` without `--secure`. A directory keeps the choice of its first start: its users are created when it is
    /// formatted, and its data must not be opened by a forgotten option.
    pub fn of(dir: &Path, is_wanted: bool) -> Result<Option<Secure>, CommandFault> {
        let is_secure = dir.join(SECRETS).exists();
        let is_formatted =
            ["meta.properties", "1/meta.properties"].iter().any(|file| dir.join(file).exists());
        if is_secure != is_wanted && is_formatted {
            return Err(CommandFault::DevSecurity { dir: dir.to_owned(), is_secure });
        }
        if !is_wanted {
            // A first start with `--secure` that has failed must not mark the directory.
            return if is_secure {
                fs::remove_file(dir.join(SECRETS)).map(|()| None).map_err(at(dir))
            } else {
                Ok(None)
            };
        }
        let dir = create_private_dir(dir).map_err(at(dir))?;
        let file = dir.join(SECRETS);
        let secure = Secure { secrets: load_or_create(&file).map_err(at(&file))?, dir };
        write_private(&secure.dir.join("ca.pem"), secure.secret(CA))?;
        write_private(&secure.dir.join(NODE_PEM), secure.secret(NODE_PEM))?;
        if !is_formatted {
            secure.write_client_files(None)?;
        }
        Ok(Some(secure))
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    fn secret(&self, name: &str) -> &str {
        self.secrets.get(name).map_or("", String::as_str)
    }

    fn password(&self, user: &str) -> &str {
        self.secret(&password_name(user))
    }

    fn path(&self, name: &str) -> String {
        self.dir.join(name).to_string_lossy().into_owned()
    }

    fn jaas(&self, user: &str) -> String {
        let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
        format!("{module} required username=\"{user}\" password=\"{}\";", self.password(user))
    }

    /// The values of `--add-scram` for a new cluster.
    pub fn users(&self) -> Vec<String> {
        let of_user = |user| {
            MECHANISMS.map(|mechanism| format!("{mechanism}=[name={user},password={}]", self.password(user)))
        };
        USERS.into_iter().flat_map(of_user).collect()
    }

    /// Changes the settings of a node without security.
    pub fn apply(&self, properties: &mut Properties) {
        for name in ["listeners", "advertised.listeners"] {
            properties
                .entry(name.to_owned())
                .and_modify(|list| *list = list.replace("PLAINTEXT://", "SASL_SSL://"));
        }
        let mut set = |name: &str, value: &str| drop(properties.insert(name.to_owned(), value.to_owned()));
        set("listener.security.protocol.map", "CONTROLLER:SSL,SASL_SSL:SASL_SSL");
        set("inter.broker.listener.name", "SASL_SSL");
        set("listener.name.controller.ssl.client.auth", "required");
        set("ssl.keystore.type", "PEM");
        set("ssl.keystore.location", &self.path(NODE_PEM));
        set("ssl.truststore.type", "PEM");
        set("ssl.truststore.location", &self.path("ca.pem"));
        set("sasl.enabled.mechanisms", &MECHANISMS.join(","));
        set("sasl.mechanism.inter.broker.protocol", MECHANISMS[0]);
        for mechanism in MECHANISMS {
            set(
                &format!("listener.name.sasl_ssl.{}.sasl.jaas.config", mechanism.to_lowercase()),
                &self.jaas(NODE),
            );
        }
        set(TOKEN_KEY, self.secret(TOKEN_KEY));
        set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
        set("super.users", &format!("User:admin;User:{NODE};User:CN={NODE}"));
        set("klamm.schema.registry.reserved", "true");
    }

    /// Writes the files of the clients; `servers` once the ports are known.
    pub fn write_client_files(&self, servers: Option<&str>) -> Result<(), CommandFault> {
        let ca = self.path("ca.pem");
        for (user, name) in CLIENTS {
            let both = [("security.protocol", "SASL_SSL"), ("sasl.mechanism", MECHANISMS[0])];
            let both = servers.map(|servers| ("bootstrap.servers", servers)).into_iter().chain(both);
            let jaas = self.jaas(user);
            let java = [
                ("sasl.jaas.config", &*jaas),
                ("ssl.truststore.type", "PEM"),
                ("ssl.truststore.location", ca.as_str()),
            ];
            let java = both.clone().chain(java).map(|(name, value)| (name.to_owned(), value.to_owned()));
            write_private(&self.dir.join(format!("{name}.properties")), &properties_text(&java.collect()))?;
            let own = [
                ("sasl.username", user),
                ("sasl.password", self.password(user)),
                ("ssl.ca.location", ca.as_str()),
            ];
            let lines: String = both.chain(own).map(|(name, value)| format!("{name}={value}\n")).collect();
            write_private(&self.dir.join(format!("{name}.librdkafka")), &lines)?;
        }
        Ok(())
    }
}

fn password_name(user: &str) -> String {
    format!("{user}.password")
}

/// A new directory is closed to other users, since its metadata log contains the keys of SCRAM.
fn create_private_dir(dir: &Path) -> io::Result<PathBuf> {
    let dir = std::path::absolute(dir)?;
    dir.parent().map_or(Ok(()), fs::create_dir_all)?;
    DirBuilder::new().recursive(true).mode(0o700).create(&dir)?;
    Ok(dir)
}

fn load_or_create(path: &Path) -> io::Result<Properties> {
    let mut file = OpenOptions::new().read(true).append(true).create(true).mode(0o600).open(path)?;
    // Two first starts at the same time get the same secrets.
    file.lock()?;
    let mut text = Vec::new();
    if file.read_to_end(&mut text)? == 0 {
        text = properties_text(&new_secrets()?).into_bytes();
        file.write_all(&text)?;
        file.sync_all()?;
    }
    let secrets = parse_properties(&text).unwrap_or_default();
    let mut names = [CA, NODE_PEM, TOKEN_KEY].map(str::to_owned).into_iter().chain(USERS.map(password_name));
    match names.find(|name| secrets.get(name).is_none_or(String::is_empty)) {
        Some(name) => {
            Err(io::Error::other(format!("{name} is missing; restore the file, or choose another --dir")))
        }
        None => Ok(secrets),
    }
}

fn new_secrets() -> io::Result<Properties> {
    let now_ms = Clock::start().now().wall_ms;
    let random = || format!("{:016x}{:016x}", OsRng.next_u64(), OsRng.next_u64());
    let authority = Issued::self_signed(&Profile::authority("klamm dev authority", now_ms))?;
    let node = authority.issue(&Profile::new(NODE, &["localhost", "127.0.0.1", "::1"], now_ms))?;
    let mut secrets: Properties = USERS.into_iter().map(|user| (password_name(user), random())).collect();
    secrets.insert(CA.to_owned(), authority.certificate_pem());
    secrets.insert(NODE_PEM.to_owned(), node.key_pem() + &node.certificate_pem());
    secrets.insert(TOKEN_KEY.to_owned(), random() + &random());
    Ok(secrets)
}
