//! Returns freed memory to the system. glibc keeps it for the thread that allocated it, but neither the threads of the start
//! nor idle bulk threads need it again. With many partitions that would be a fifth of the node's memory.

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[expect(unsafe_code, reason = "declares a function of glibc that has no preconditions")]
pub fn trim() {
    unsafe extern "C" {
        safe fn malloc_trim(pad: usize) -> std::ffi::c_int;
    }
    malloc_trim(0);
}

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
pub fn trim() {}
