//! Files that the scenarios of `interop/operations/cli` do not have: of transactions and old formats, and broken ones.

mod contents;
mod indexes;
mod segments;

use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::rng::SeededRng;
use klamm_log::disk::sim::SimDisk;
use klamm_log::disk::{Disk, OpenMode};
use klamm_records::{BatchBuilder, BatchOptions, Scratch};

use klamm_tool_base::Environment;

/// A directory `/d` in memory.
struct Folder(Arc<SimDisk>);

impl Folder {
    fn new(files: &[(&str, &[u8])]) -> Folder {
        let directory = Folder(Arc::new(SimDisk::new()));
        directory.0.create_dir(Path::new("/d")).expect("a folder");
        files.iter().for_each(|(name, bytes)| directory.put(name, bytes));
        directory
    }

    fn put(&self, name: &str, bytes: &[u8]) {
        let path = Path::new("/d").join(name);
        let file = self.0.open(&path, OpenMode::CreateOrTruncate).expect("a new file");
        file.write_at(bytes, 0).expect("a write to memory");
    }

    /// Standard output, standard error and exit code.
    fn run(&self, line: &str) -> (String, String, u8) {
        let before = self.0.image(Path::new("/"));
        let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        let (mut out, mut err, mut rng) = (Vec::new(), Vec::new(), SeededRng::new(1));
        let mut env = Environment::new(&mut out, &mut err, self.0.clone(), &mut rng, 0);
        let code = super::run(&arguments, &mut env).expect("printing into memory");
        assert_eq!(self.0.image(Path::new("/")), before, "the tool only reads");
        let text = |bytes| String::from_utf8(bytes).expect("text");
        (text(out), text(err), code)
    }

    /// Standard output of a run without errors, and without the line that names the file.
    fn prints(&self, line: &str) -> String {
        let (out, err, code) = self.run(line);
        assert_eq!((err.as_str(), code), ("", 0), "{line}");
        out.split_once('\n').expect("a first line").1.to_owned()
    }
}

type KeyValue<'a> = (Option<&'a [u8]>, Option<&'a [u8]>);

/// A batch with these keys and values, one millisecond apart from 1000 on.
fn batch(options: BatchOptions, records: &[KeyValue<'_>]) -> Bytes {
    let first = options.base_offset;
    let mut batch = BatchBuilder::new(options);
    for ((key, value), place) in records.iter().zip(0..) {
        batch.append(1000 + first + place, *key, *value, &[]).expect("a small record");
    }
    batch.build(&mut Scratch::new())
}

/// One record `v` at `offset`.
fn small(offset: i64) -> Bytes {
    batch(BatchOptions { base_offset: offset, ..BatchOptions::default() }, &[(None, Some(b"v"))])
}
