//! What a release offers must work in every later one. These tests compare `klamm-connect` with the lists in
//! `tests/offered` at the root of the repository, whose README says how to extend them.

pub mod processes;
mod running;

use klamm_connect::Setting;
use klamm_connect::settings::Support;
use klamm_offered::settings::{NO_EFFECT, works_now};
use klamm_offered::{Entries, List, help, source};

use processes::klamm_connect;

#[test]
fn the_commands() {
    let text = help::output(klamm_connect().arg("--help"));
    List::read("commands/klamm-connect").check(&help::entries(klamm_connect, &["klamm-connect"], &text));
}

#[test]
fn the_settings_of_the_worker() {
    let tables = [klamm_connect_runtime::WORKER_SETTINGS, klamm_connect_worker::SETTINGS];
    let mut offered: Entries = tables.concat().iter().flat_map(forms).collect();
    // The program reads those of logins and of MirrorMaker's listener itself.
    offered.extend(source::strings_with_prefixes("crates/connect/src", &["klamm.connect."]));
    List::read("settings/connect-worker").check_or(&offered, |entry| works_now(&offered, entry));
}

#[test]
fn the_plugins_and_their_settings() {
    let mut offered = Entries::new();
    for class in klamm_connect::built_in().classes() {
        offered.insert(class.name.to_owned());
        let settings = class.settings.iter().filter(|setting| !setting.is_internal);
        offered.extend(settings.flat_map(forms).map(|form| format!("{} {form}", class.name)));
    }
    List::read("settings/connect-plugins").check_or(&offered, |entry| works_now(&offered, entry));
}

/// The name of a setting, or `name=value` for each value if only some of the original's are supported.
fn forms(setting: &Setting) -> Vec<String> {
    let name = setting.name;
    match setting.support {
        Support::Full => vec![name.to_owned()],
        Support::NoEffect(_) => vec![format!("{name}{NO_EFFECT}")],
        Support::Only(values) => values.iter().map(|value| format!("{name}={value}")).collect(),
        Support::DefaultOnly => vec![format!("{name}={}", setting.default.unwrap_or_default())],
    }
}
