//! A copy of the workspace that contains all bugs. It stays from one run to the next, so that only what has changed is
//! compiled again.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::Value;

use super::list::{Plant, Target};
use super::program::Program;
use super::switches;
use crate::repo::Repo;

pub struct Copy {
    root: PathBuf,
    /// Its own target folder.
    target: PathBuf,
}

impl Copy {
    /// Brings the copy up to date. Files keep their times where nothing has changed.
    pub fn make(repo: &Repo, plants: &[Plant]) -> io::Result<Copy> {
        let folder = repo.target().join("planted");
        let root = folder.join("workspace");
        // Tests also read files of the suites and of the manual, so all files are copied.
        for file in &repo.files {
            let bugs: Vec<&Plant> = plants.iter().filter(|plant| plant.file == *file).collect();
            let mut content = fs::read(repo.root.join(file))?;
            if !bugs.is_empty() {
                let faulty = switches::insert(&String::from_utf8_lossy(&content), &bugs);
                content = faulty.map_err(io::Error::other)?.into_bytes();
            }
            write(&root.join(file), &content)?;
        }
        let copied = Repo::at(root.clone());
        for file in copied.files.iter().filter(|file| !repo.files.contains(file)) {
            fs::remove_file(root.join(file))?;
        }
        // Cargo reports paths without symbolic links.
        Ok(Copy { root: root.canonicalize()?, target: folder.join("target") })
    }

    /// Builds the test programs of the packages whose tests must find these bugs.
    pub fn build(&self, repo: &Repo, plants: &[&Plant]) -> io::Result<BTreeMap<Target, Program>> {
        let mut cargo = crate::child::cargo();
        cargo.args(["build", "--tests", "--locked", "--quiet", "--keep-going"]);
        cargo.args(["--message-format=json-render-diagnostics", "--target-dir"]).arg(&self.target);
        let folders: BTreeSet<&PathBuf> = plants.iter().map(|plant| &plant.target.folder).collect();
        for folder in folders {
            let package = repo.package_name(folder);
            cargo.args(["--package", &package]);
            if package == "klamm-connect-iceberg" {
                cargo.args(["--features", "klamm-connect-iceberg/tables"]);
            }
        }
        // Bugs leave variables unused and code unreachable.
        cargo.env("RUSTFLAGS", "--cap-lints=allow");
        let output = cargo.current_dir(&self.root).stdin(Stdio::null()).stderr(Stdio::inherit()).output()?;
        if !output.status.success() {
            return Err(io::Error::other(format!("{} does not compile", self.root.display())));
        }
        Ok(String::from_utf8_lossy(&output.stdout).lines().filter_map(|line| self.program(line)).collect())
    }

    /// The test program that a message of cargo reports, if it is one that a bug can name.
    fn program(&self, message: &str) -> Option<(Target, Program)> {
        let message: Value = serde_json::from_str(message).ok()?;
        let file = message["executable"].as_str()?.into();
        let has_unit_tests = message["target"]["kind"][0] == "lib";
        if !has_unit_tests && !message["target"]["src_path"].as_str()?.ends_with("tests/it/main.rs") {
            return None;
        }
        let folder = Path::new(message["manifest_path"].as_str()?).parent()?;
        let target = Target { folder: folder.strip_prefix(&self.root).ok()?.to_owned(), has_unit_tests };
        Some((target, Program { file, folder: folder.to_owned() }))
    }
}

fn write(path: &Path, content: &[u8]) -> io::Result<()> {
    if fs::read(path).is_ok_and(|before| before == content) {
        return Ok(());
    }
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    fs::write(path, content)
}
