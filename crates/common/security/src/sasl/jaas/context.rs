//! Finds the JAAS entries of a login or a mechanism: in its setting, or else in the login file. Kafka: `JaasContext`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use klamm_config::sasl::LoginSettings;

use super::parser::{JaasEntry, parse_entries, parse_sections};
use crate::sasl::fault::SetupFault;

/// The login modules that Klamm knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Module {
    Plain,
    Scram,
    OAuthBearer,
    Kerberos,
}

impl Module {
    const ALL: [Module; 4] = [Module::Plain, Module::Scram, Module::OAuthBearer, Module::Kerberos];

    pub fn class(self) -> &'static str {
        match self {
            Module::Plain => "org.apache.kafka.common.security.plain.PlainLoginModule",
            Module::Scram => "org.apache.kafka.common.security.scram.ScramLoginModule",
            Module::OAuthBearer => "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule",
            Module::Kerberos => "com.sun.security.auth.module.Krb5LoginModule",
        }
    }

    /// Options for a message that shows what an entry looks like.
    fn example(self) -> &'static str {
        match self {
            Module::Plain | Module::Scram => " username=\"NAME\" password=\"PASSWORD\"",
            Module::OAuthBearer => "",
            Module::Kerberos => " useKeyTab=true keyTab=\"FILE\" principal=\"NAME\"",
        }
    }
}

/// The file that `-Djava.security.auth.login.config` names.
#[derive(Clone, Debug)]
pub struct LoginFile {
    path: PathBuf,
    sections: BTreeMap<String, Vec<JaasEntry>>,
}

impl LoginFile {
    /// # Errors
    /// The file is not valid JAAS. Sections that are not used may have any login module.
    pub fn parse(path: &Path, bytes: &[u8]) -> Result<LoginFile, SetupFault> {
        let fault =
            |cause: String, remedy| SetupFault::new(format!("JAAS file {}", path.display()), cause, remedy);
        let text = str::from_utf8(bytes).map_err(|_| fault("it is not UTF-8".into(), "save it as UTF-8"))?;
        let remedy = "write each section as `KafkaServer { CLASS required name=\"value\"; };`";
        let sections = parse_sections(text).map_err(|syntax| fault(syntax.to_string(), remedy))?;
        Ok(LoginFile { path: path.to_owned(), sections })
    }
}

/// The entries of one login or mechanism; there may be none.
#[derive(Clone, Debug)]
pub struct Context {
    /// Where the entries are or belong, for messages.
    source: String,
    /// The setting that can have an entry, and the section of the file that can.
    setting: String,
    section: &'static str,
    entries: Vec<JaasEntry>,
}

impl Context {
    /// # Errors
    /// An entry is malformed, or has a login module that Klamm does not know.
    pub fn find(settings: &LoginSettings, file: Option<&LoginFile>) -> Result<Context, SetupFault> {
        let section = if settings.listener.is_some() { "KafkaServer" } else { "KafkaClient" };
        let setting = settings.jaas_setting.clone();
        let mut context = Context { source: setting.clone(), setting, section, entries: Vec::new() };
        match (&settings.jaas, file) {
            (Some(text), _) => context.read_setting(text.expose())?,
            (None, Some(file)) => context.read_file(file, settings.listener.as_deref())?,
            (None, None) => {}
        }
        let is_known = |entry: &&JaasEntry| Module::ALL.iter().any(|module| module.class() == entry.class);
        if let Some(unknown) = context.entries.iter().find(|entry| !is_known(entry)) {
            let cause =
                format!("the login module {} is not supported: Klamm loads no Java classes", unknown.class);
            return Err(
                context.fault(cause, format!("use one of {}", Module::ALL.map(Module::class).join(", ")))
            );
        }
        Ok(context)
    }

    fn read_setting(&mut self, text: &str) -> Result<(), SetupFault> {
        let remedy = "write one entry as `CLASS required name=\"value\";`";
        self.entries = parse_entries(text).map_err(|syntax| self.fault(syntax.to_string(), remedy))?;
        match self.entries.len() {
            1 => Ok(()),
            count => Err(self.fault(format!("it has {count} login modules"), remedy)),
        }
    }

    fn read_file(&mut self, file: &LoginFile, listener: Option<&str>) -> Result<(), SetupFault> {
        let own = listener.map(|listener| format!("{listener}.{}", self.section));
        let mut names = own.iter().map(String::as_str).chain([self.section]);
        let Some((name, entries)) = names.find_map(|name| file.sections.get_key_value(name)) else {
            return Ok(());
        };
        self.source = format!("section {name} of {}", file.path.display());
        self.entries.clone_from(entries);
        // Taken literally, the name of the property would be the password.
        let mut values = entries.iter().flat_map(|entry| entry.options.values());
        if values.any(|value| value.expose().split_once("${").is_some_and(|(_, rest)| rest.contains('}'))) {
            return Err(
                self.fault("a value refers to a Java system property with ${...}", "write the value itself")
            );
        }
        Ok(())
    }

    /// The entries of one login module.
    pub fn of(&self, module: Module) -> impl Iterator<Item = &JaasEntry> {
        self.entries.iter().filter(move |entry| entry.class == module.class())
    }

    /// The first entry of a login module.
    ///
    /// # Errors
    /// There is none.
    pub fn require(&self, module: Module) -> Result<&JaasEntry, SetupFault> {
        self.of(module).next().ok_or_else(|| {
            let example = format!("`{} required{};`", module.class(), module.example());
            if !self.entries.is_empty() {
                return self.fault("it has no login module for this mechanism", format!("write {example}"));
            }
            let remedy = format!(
                "set {} to {example}, or name a file with a section {} by \
                 KAFKA_OPTS=-Djava.security.auth.login.config=FILE",
                self.setting, self.section
            );
            self.fault("there is no JAAS entry", remedy)
        })
    }

    /// The setting or the section that has the entries.
    pub fn source(&self) -> &str {
        &self.source
    }

    /// A fault in these entries.
    pub fn fault(&self, cause: impl Into<String>, remedy: impl Into<String>) -> SetupFault {
        SetupFault::new(&self.source, cause, remedy)
    }
}
