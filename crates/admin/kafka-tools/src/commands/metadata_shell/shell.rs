//! Runs the commands on the tree of an image.

use std::io::{self, Write};

use klamm_metadata::MetadataImage;

use super::command::{self, Command};
use super::node::{self, Node};
use super::{columns, path};

/// The state between two commands.
pub struct Shell<'a> {
    pub image: &'a MetadataImage,
    pub directory: String,
    /// Earlier lines; empty outside the interactive shell.
    pub history: Vec<String>,
    /// Width of the terminal, if the output is a terminal.
    pub screen_width: Option<usize>,
}

impl<'a> Shell<'a> {
    pub fn new(image: &'a MetadataImage, screen_width: Option<usize>) -> Shell<'a> {
        Shell { image, directory: "/".to_owned(), history: Vec::new(), screen_width }
    }

    fn find(&self, path: &str) -> Vec<path::Found<'a>> {
        path::find(node::root(self.image), &self.directory, path)
    }

    /// Runs a command; false after `exit`.
    ///
    /// # Errors
    /// Writing fails.
    pub fn run(&mut self, command: Command, out: &mut dyn Write) -> io::Result<bool> {
        match command {
            Command::Nothing => {}
            Command::Exit => return Ok(false),
            Command::Cat(paths) => paths.iter().try_for_each(|path| self.cat(path, out))?,
            Command::Tree(paths) => paths.iter().try_for_each(|path| self.tree(path, out))?,
            Command::Find(paths) => paths.iter().try_for_each(|path| self.list_all(path, out))?,
            Command::Ls(paths) => self.ls(&paths, out)?,
            Command::Cd(path) => self.cd(path.as_deref().unwrap_or("/"), out)?,
            Command::Pwd => writeln!(out, "{}", self.directory)?,
            Command::History(count) => {
                let count = usize::try_from(count).unwrap_or(0);
                let first = self.history.len().saturating_sub(count);
                for (number, line) in self.history.iter().enumerate().skip(first) {
                    writeln!(out, "{number:5}  {line}")?;
                }
            }
            Command::Help => write!(out, "{}", command::help())?,
            Command::Man(name) => match command::manual(&name) {
                Some(page) => write!(out, "{page}")?,
                None => writeln!(out, "man: unknown command {name}. Type help to get a list of commands.")?,
            },
        }
        Ok(true)
    }

    fn cat(&self, path: &str, out: &mut dyn Write) -> io::Result<()> {
        let found = self.find(path);
        if found.is_empty() {
            writeln!(out, "cat: {path}: No such file or directory.")?;
        }
        found.iter().try_for_each(|found| match &found.node {
            Node::File(text) => writeln!(out, "{text}"),
            Node::Directory(_) => writeln!(out, "cat: {path}: Is a directory"),
        })
    }

    fn tree(&self, path: &str, out: &mut dyn Write) -> io::Result<()> {
        let found = self.find(path);
        if found.is_empty() {
            writeln!(out, "tree: {path}: No such file or directory.")?;
        }
        found.iter().try_for_each(|found| print_tree(&found.node, 0, out))
    }

    fn list_all(&self, path: &str, out: &mut dyn Write) -> io::Result<()> {
        let found = self.find(path);
        if found.is_empty() {
            writeln!(out, "find: {path}: no such file or directory.")?;
        }
        found.iter().try_for_each(|found| print_paths(&found.node, path, out))
    }

    fn cd(&mut self, path: &str, out: &mut dyn Write) -> io::Result<()> {
        let found = self.find(path);
        if found.is_empty() {
            writeln!(out, "cd: {path}: no such directory.")?;
        }
        for found in found {
            match found.node.is_directory() {
                true => self.directory = found.absolute_path(),
                false => writeln!(out, "cd: {path}: not a directory.")?,
            }
        }
        Ok(())
    }

    /// The files first, then the names in each directory, under its own name if it is not the only one.
    fn ls(&self, paths: &[String], out: &mut dyn Write) -> io::Result<()> {
        let mut all = Vec::new();
        for path in paths {
            let found = self.find(path);
            if found.is_empty() {
                writeln!(out, "ls: {path}: no such file or directory.")?;
            }
            all.extend(found);
        }
        let (directories, files): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|found| found.node.is_directory());
        let names: Vec<&str> = files.iter().map(path::Found::last_name).collect();
        self.print_names(&names, out)?;
        let has_titles = !files.is_empty() || directories.len() > 1;
        for (place, directory) in directories.iter().enumerate() {
            let names = directory.node.names();
            if has_titles && !names.is_empty() {
                let gap = if place > 0 || !files.is_empty() { "\n" } else { "" };
                writeln!(out, "{gap}{}:", directory.last_name())?;
            }
            self.print_names(&names, out)?;
        }
        Ok(())
    }

    fn print_names(&self, names: &[&str], out: &mut dyn Write) -> io::Result<()> {
        columns::lines(names, self.screen_width).iter().try_for_each(|line| writeln!(out, "{line}"))
    }
}

fn print_tree(node: &Node<'_>, depth: usize, out: &mut dyn Write) -> io::Result<()> {
    let indent = 2 * depth;
    match node {
        Node::File(text) => writeln!(out, "{:indent$}{text}", ""),
        Node::Directory(children) => children.iter().try_for_each(|(name, child)| {
            writeln!(out, "{:indent$}{name}:", "")?;
            print_tree(&child(), depth + 1, out)
        }),
    }
}

fn print_paths(node: &Node<'_>, path: &str, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "{path}")?;
    let Node::Directory(children) = node else { return Ok(()) };
    let parent = path.strip_suffix('/').filter(|rest| rest.is_empty()).unwrap_or(path);
    children.iter().try_for_each(|(name, child)| print_paths(&child(), &format!("{parent}/{name}"), out))
}

#[cfg(test)]
mod tests;
