//! A list in `tests/offered`, and its comparison with what is offered now.

use crate::{Entries, in_repository, read};

/// If this variable is set, new entries are added to their lists instead of failing the test.
const RECORD: &str = "KLAMM_RECORD_OFFERED";

pub struct List {
    /// The path in the repository.
    file: String,
    pub entries: Entries,
}

impl List {
    /// Reads `tests/offered/NAME.txt`.
    pub fn read(name: &str) -> List {
        let file = format!("tests/offered/{name}.txt");
        let entries = read(&in_repository(&file)).lines().map(str::to_owned).collect();
        List { file, entries }
    }

    /// Fails if an entry is not offered, or if something is offered that is not listed.
    #[track_caller]
    pub fn check(self, offered: &Entries) {
        self.check_or(offered, |_| false);
    }

    /// Like [`List::check`], but an entry that is not in `offered` also passes if `still_works` says so.
    #[track_caller]
    pub fn check_or(self, offered: &Entries, still_works: impl Fn(&str) -> bool) {
        let file = &self.file;
        let mut report = String::new();
        let gone = lines(self.entries.difference(offered).filter(|entry| !still_works(entry)));
        if !gone.is_empty() {
            report += &format!(
                "\nThese entries of {file} are no longer offered:\n\n{gone}\n\
                 They must keep working. If they do, see tests/offered/README.md.\n"
            );
        }
        let new = lines(offered.difference(&self.entries));
        if !new.is_empty() {
            if std::env::var_os(RECORD).is_some() {
                let all = lines(self.entries.union(offered));
                std::fs::write(in_repository(file), all).expect("the list can be written");
            } else {
                report += &format!(
                    "\nThese entries are offered, but are not in {file}:\n\n{new}\n\
                     To promise them for all later releases, run this command and commit the list:\n\n    \
                     {RECORD}=1 cargo test --workspace offered::\n"
                );
            }
        }
        assert!(report.is_empty(), "{report}");
    }
}

fn lines<'a>(entries: impl Iterator<Item = &'a String>) -> String {
    entries.map(|entry| format!("{entry}\n")).collect()
}
