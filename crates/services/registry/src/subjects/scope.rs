//! The config and the mode that apply to a subject: its own, that of its context, or that of all contexts.

use super::config::Config;
use super::fault::{self, Fault};
use super::level::Level;
use super::mode::Mode;
use super::name;
use super::state::State;

/// The scopes whose settings apply, from the narrowest to the widest.
fn scopes(subject: &str) -> [String; 3] {
    [subject.to_owned(), name::join(name::context_of(subject), ""), name::GLOBAL.to_owned()]
}

impl State {
    pub(crate) fn own_config(&self, subject: &str) -> Option<&Config> {
        self.configs.get(subject)
    }

    pub(crate) fn own_mode(&self, subject: &str) -> Option<Mode> {
        self.modes.get(subject).copied()
    }

    /// As in Confluent's registry, a scope with any setting of its own inherits none.
    pub(crate) fn config(&self, subject: &str, default_level: Level) -> Config {
        let narrowest = scopes(subject).into_iter().find_map(|scope| self.configs.get(&scope));
        narrowest.cloned().unwrap_or_default().with_default_level(default_level)
    }

    pub(crate) fn mode(&self, subject: &str) -> Mode {
        let modes = scopes(subject).map(|scope| self.own_mode(&scope));
        let overriding = Some(Mode::ReadOnlyOverride);
        if modes.contains(&overriding) || self.own_mode("") == overriding {
            return Mode::ReadOnlyOverride;
        }
        modes.into_iter().flatten().next().unwrap_or(Mode::ReadWrite)
    }

    pub(super) fn check_writable(&self, subject: &str) -> Result<(), Fault> {
        let what = if subject.is_empty() { "The registry".to_owned() } else { format!("Subject {subject}") };
        match self.mode(subject) {
            Mode::ReadWrite | Mode::Import => Ok(()),
            Mode::ReadOnly | Mode::ReadOnlyOverride => {
                Err(fault::not_permitted(format!("{what} is in read-only mode")))
            }
            Mode::Forward => Err(fault::not_permitted(format!(
                "{what} is in forward mode: send changes to the registry from which it is copied"
            ))),
        }
    }

    /// The subject for which this one is an alias. Aliases of aliases are not followed.
    pub(crate) fn alias_target(&self, subject: &str) -> Option<String> {
        Some(name::qualify(name::context_of(subject), self.own_config(subject)?.text("alias")?))
    }

    /// Each alias with its target.
    pub(crate) fn aliases(&self) -> impl Iterator<Item = (&str, String)> {
        self.configs.keys().filter_map(|alias| Some((alias.as_str(), self.alias_target(alias)?)))
    }
}
