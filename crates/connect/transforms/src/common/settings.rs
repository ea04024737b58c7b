//! Older names of settings, and settings that a transform derives from those of the user.

use klamm_connect_api::{Failure, Setting, Settings};

/// Returns the value of `older` if only that is given, and otherwise the value of `setting`.
pub fn text_or_older<'a>(settings: &'a Settings, setting: &Setting, older: &Setting) -> &'a str {
    let uses_older = settings.is_set(older) && !settings.is_set(setting);
    settings.text(if uses_older { older } else { setting })
}

/// Returns a copy of the settings in which `name` has another value. That value is not validated.
pub fn with_value(settings: &Settings, name: &str, value: &str) -> Result<Settings, Failure> {
    let mut properties = settings.properties().clone();
    properties.insert(name.to_owned(), value.to_owned());
    Settings::new(&[], properties).map_err(|mut problems| problems.remove(0).into())
}
