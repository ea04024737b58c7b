//! The checkout: its files and crates, and what checks find in them.

use std::fs;
use std::path::{Path, PathBuf};

/// Folders without source files: builds, version control, downloads of the suites.
const SKIPPED: [&str; 5] = ["target", ".git", ".work", "node_modules", "__pycache__"];

/// The cargo profile of the program that continuous integration builds, tests with the suites, measures and packs.
pub const SUITE_PROFILE: &str = "release";

/// One line for each problem that a command found.
pub type Findings = Vec<String>;

/// The repository that this program was built in.
pub struct Repo {
    pub root: PathBuf,
    /// Every file, relative to the root, sorted.
    pub files: Vec<PathBuf>,
}

/// One package of the workspace.
pub struct Crate {
    /// The name of the package without `klamm-`.
    pub name: String,
    /// Relative to the root of the repository.
    pub folder: PathBuf,
}

impl Repo {
    pub fn open() -> Repo {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3);
        Repo::at(root.expect("xtask is three folders deep").to_owned())
    }

    /// A repository in another folder, for tests.
    pub fn at(root: PathBuf) -> Repo {
        let mut files = Vec::new();
        collect(&root, Path::new(""), &mut files);
        files.sort();
        Repo { root, files }
    }

    /// The text of a file; `None` if it is not UTF-8.
    pub fn text(&self, file: &Path) -> Option<String> {
        let bytes = fs::read(self.root.join(file));
        String::from_utf8(bytes.unwrap_or_else(|e| panic!("{}: {e}", file.display()))).ok()
    }

    /// Cargo's target folder.
    pub fn target(&self) -> PathBuf {
        let target = std::env::var_os("CARGO_TARGET_DIR");
        self.root.join(target.map_or_else(|| PathBuf::from("target"), PathBuf::from))
    }

    /// Path of the binary that a cargo profile builds.
    pub fn klamm_binary(&self, profile: &str) -> PathBuf {
        // Cargo's folder for the profile `dev` is `debug`.
        self.target().join(if profile == "dev" { "debug" } else { profile }).join("klamm")
    }

    /// The packages: the one at the root and those under `crates/`.
    pub fn crates(&self) -> Vec<Crate> {
        let mut crates = Vec::new();
        for file in self.files.iter().filter(|file| file.file_name().is_some_and(|n| n == "Cargo.toml")) {
            let folder = file.parent().expect("a file is in a directory").to_owned();
            if folder.starts_with("crates") || folder == Path::new("") {
                let package = self.package_name(&folder);
                let name = package.strip_prefix("klamm-").unwrap_or(&package).to_owned();
                crates.push(Crate { name, folder });
            }
        }
        crates
    }

    /// The name of the package in a folder.
    pub fn package_name(&self, folder: &Path) -> String {
        let manifest = self.text(&folder.join("Cargo.toml")).expect("manifests are UTF-8");
        crate::manifest::package_name(&manifest).expect("each manifest has a package")
    }

    /// The Rust files of a package, relative to the root. Other folders may contain other packages.
    pub fn rust_files(&self, package: &Crate) -> Vec<PathBuf> {
        let parts: &[&str] = match package.name.as_str() {
            "klamm" => &["src", "tests"],
            _ => &["build.rs", "src", "tests", "benches", "examples"],
        };
        let places: Vec<PathBuf> = parts.iter().map(|part| package.folder.join(part)).collect();
        let is_own = |file: &&PathBuf| {
            let is_rust = file.extension().is_some_and(|extension| extension == "rs");
            is_rust && places.iter().any(|place| file.starts_with(place))
        };
        self.files.iter().filter(is_own).cloned().collect()
    }
}

/// The line that a position in a text is in, counted from 1.
pub fn line_of(text: &str, at: usize) -> usize {
    1 + text[..at].matches('\n').count()
}

fn collect(root: &Path, folder: &Path, files: &mut Vec<PathBuf>) {
    let entries = fs::read_dir(root.join(folder)).unwrap_or_else(|e| panic!("{}: {e}", folder.display()));
    for entry in entries {
        let entry = entry.unwrap_or_else(|e| panic!("{}: {e}", folder.display()));
        let path = folder.join(entry.file_name());
        let kind = entry.file_type().unwrap_or_else(|e| panic!("{}: {e}", path.display()));
        // In a git worktree, `.git` is a file.
        if SKIPPED.iter().any(|skipped| entry.file_name() == *skipped) {
            continue;
        }
        if kind.is_dir() {
            collect(root, &path, files);
        } else {
            files.push(path);
        }
    }
}
