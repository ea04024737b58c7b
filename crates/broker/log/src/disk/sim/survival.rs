//! Which unsynced changes survive a power cut. Renames are atomic; other operations may be partly done.

use std::sync::Arc;

use klamm_base::rng::{Rng, SeededRng};

use super::state::{Dir, FileOp, Inode, State, apply_dir, apply_file};

const SECTOR: usize = 512;
const PAGE: usize = 4096;

/// Which unsynced changes a power cut loses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// All unsynced changes are lost.
    Everything,
    /// No change is lost.
    Nothing,
    /// Changes of file contents. Changes of directories survive, so new files exist, but are empty.
    Contents,
    /// Changes of directories. Changes of file contents survive.
    Names,
    /// The last operations on each file and directory: the disk wrote in order.
    Tails,
    /// Random operations: the disk wrote in any order.
    Operations,
    /// Random sectors of each write; a file may have its new length without them.
    Sectors,
    /// Random pages of each write.
    Pages,
    /// The last bytes of each file's last write.
    LastBytes,
    /// A random one of these for each file, random operations for each directory.
    Mixed,
}

impl Loss {
    /// `Mixed` is the last one.
    pub const ALL: [Loss; 10] = [
        Loss::Everything,
        Loss::Nothing,
        Loss::Contents,
        Loss::Names,
        Loss::Tails,
        Loss::Operations,
        Loss::Sectors,
        Loss::Pages,
        Loss::LastBytes,
        Loss::Mixed,
    ];

    /// The loss of one file.
    fn of_one(self, chance: &mut SeededRng) -> Loss {
        let others = &Loss::ALL[..Loss::ALL.len() - 1];
        if self == Loss::Mixed { others[chance.below(others.len() as u64) as usize] } else { self }
    }
}

/// Replaces the content of every file and directory by what survives.
pub(super) fn cut(state: &mut State, loss: Loss, chance: &mut SeededRng) {
    for inode in &mut state.inodes {
        if !inode.pending.is_empty() || inode.has_lost_pages {
            let content = match inode.pending.is_empty() {
                true => inode.durable.clone(),
                false => surviving_content(inode, loss.of_one(chance), chance),
            };
            let durable = content.clone();
            let modified_ms = inode.modified_ms;
            *inode = Arc::new(Inode { durable, current: content, modified_ms, ..Inode::default() });
        }
    }
    for dir in &mut state.dirs {
        if !dir.pending.is_empty() {
            let mut entries = dir.durable.clone();
            for (index, op) in dir.pending.iter().enumerate() {
                if survives(dir, index, loss, chance) {
                    apply_dir(&mut entries, op);
                }
            }
            *dir = Arc::new(Dir { durable: entries.clone(), current: entries, pending: Vec::new() });
        }
    }
}

/// Whether a directory's operation survives.
fn survives(dir: &Dir, index: usize, loss: Loss, chance: &mut SeededRng) -> bool {
    match loss {
        Loss::Everything | Loss::Names => false,
        Loss::Nothing | Loss::Contents | Loss::LastBytes => true,
        // A clone of the generator, so that all operations of a directory are compared with the same number.
        Loss::Tails => index < chance.clone().below(dir.pending.len() as u64 + 1) as usize,
        Loss::Operations | Loss::Sectors | Loss::Pages | Loss::Mixed => chance.below(2) == 0,
    }
}

fn surviving_content(inode: &Inode, loss: Loss, chance: &mut SeededRng) -> Vec<u8> {
    let mut content = inode.durable.clone();
    let pending = &inode.pending[..];
    let apply_all = |content: &mut Vec<u8>, ops: &[FileOp]| ops.iter().for_each(|op| apply_file(content, op));
    match loss {
        Loss::Everything | Loss::Contents => {}
        Loss::Nothing | Loss::Names | Loss::Mixed => apply_all(&mut content, pending),
        Loss::Tails => {
            let kept = chance.below(pending.len() as u64 + 1) as usize;
            apply_all(&mut content, &pending[..kept]);
        }
        Loss::Operations => {
            for op in pending.iter().filter(|_| chance.below(2) == 0) {
                apply_file(&mut content, op);
            }
        }
        Loss::Sectors => pending.iter().for_each(|op| apply_torn(&mut content, op, SECTOR, chance)),
        Loss::Pages => pending.iter().for_each(|op| apply_torn(&mut content, op, PAGE, chance)),
        Loss::LastBytes => {
            let (last, before) = pending.split_last().expect("a file with pending operations");
            apply_all(&mut content, before);
            apply_start(&mut content, last, chance);
        }
    }
    content
}

/// Applies random blocks of a write. Missing blocks within the file's new length are zeros.
fn apply_torn(content: &mut Vec<u8>, op: &FileOp, block: usize, chance: &mut SeededRng) {
    let FileOp::Write { position, bytes } = op else {
        apply_file(content, op);
        return;
    };
    let has_length = chance.below(4) == 0;
    if has_length && content.len() < position + bytes.len() {
        super::state::set_len(content, position + bytes.len());
    }
    let mut start = 0;
    while start < bytes.len() {
        let end = bytes.len().min((position + start) / block * block + block - position);
        if chance.below(4) != 0 {
            let piece = FileOp::Write { position: position + start, bytes: bytes[start..end].to_vec() };
            apply_file(content, &piece);
        }
        start = end;
    }
}

/// Applies the first bytes of a write.
fn apply_start(content: &mut Vec<u8>, op: &FileOp, chance: &mut SeededRng) {
    match op {
        FileOp::Write { position, bytes } => {
            let kept = chance.below(bytes.len() as u64 + 1) as usize;
            apply_file(content, &FileOp::Write { position: *position, bytes: bytes[..kept].to_vec() });
        }
        FileOp::SetLen { .. } if chance.below(2) == 0 => {}
        FileOp::SetLen { .. } => apply_file(content, op),
    }
}
