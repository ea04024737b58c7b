//! `import public`. The compiler follows only the first of a chain of these imports, unless it has already seen a file:
//! then it follows every path, which can take exponential time.

use std::collections::HashMap;

use prost_reflect::DescriptorPool;
use prost_reflect::prost_types::FileDescriptorProto;

/// Maximum number of paths of public imports. It allows a chain of 10 files, or 999 public imports in one.
const PATHS_MAX: usize = 1000;

/// For each file, the number of paths of public imports that begin there.
#[derive(Clone, Default)]
pub(super) struct PublicImports(HashMap<String, usize>);

impl PublicImports {
    /// Adds to a file that others may import the public imports of its public imports.
    pub fn flatten(&mut self, file: &mut FileDescriptorProto, pool: &DescriptorPool) -> Result<(), String> {
        let mut public: Vec<String> = Vec::new();
        let mut paths = 1;
        let direct = file.public_dependency.iter().filter_map(|index| file.dependency.get(*index as usize));
        for import in direct.filter_map(|name| pool.get_file_by_name(name)) {
            for name in
                import.public_dependencies().chain([import.clone()]).map(|file| file.name().to_owned())
            {
                if !public.contains(&name) {
                    paths += self.0.get(&name).unwrap_or(&1);
                    public.push(name);
                }
                if paths > PATHS_MAX {
                    return Err(format!("public imports form more than {PATHS_MAX} paths"));
                }
            }
        }
        self.0.insert(file.name().into(), paths);
        file.dependency.retain(|name| !public.contains(name));
        file.public_dependency = (file.dependency.len() as i32..).take(public.len()).collect();
        file.weak_dependency.clear();
        file.dependency.extend(public);
        Ok(())
    }
}
