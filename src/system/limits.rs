//! The limits on the threads and the memory of this process.
//!
//! Linux has four limits on threads: on memory maps (each thread takes four), and on the threads of the machine, of the
//! user, and of the control group, which is the limit of a container. The lowest one applies. Some room is reserved for
//! other memory maps and other processes.

use std::fs;
use std::path::{Path, PathBuf};

use rustix::process::{Resource, getrlimit};

/// How to raise the limit, for messages.
pub(crate) const THREADS_REMEDY: &str = "see vm.max_map_count, kernel.threads-max, `ulimit -u`, and pids.max or --pids-limit of a container";

/// The memory maps of one thread: its stack and its signal stack, each with a guard page.
const MAPS_A_THREAD: usize = 4;
/// The default if the system does not report its limits.
const THREADS_UNKNOWN: usize = 4000;
/// The same for the memory, in bytes.
const MEMORY_UNKNOWN: u64 = 8 << 30;
/// The least number of threads. A server cannot start with fewer threads, and then the system reports the error.
const THREADS_LEAST: usize = 64;

/// The most threads that this process may have.
pub fn threads() -> usize {
    let maps = number_in("/proc/sys/vm/max_map_count").map(|maps| maps / MAPS_A_THREAD);
    let of_machine = ["/proc/sys/kernel/threads-max", "/proc/sys/kernel/pid_max"].map(number_in);
    let of_user = getrlimit(Resource::Nproc).current.and_then(|most| usize::try_from(most).ok());
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let of_groups = group_files(&groups, "pids", "pids.max").into_iter().map(number_in);
    let limits = [maps, of_user].into_iter().chain(of_machine).chain(of_groups).flatten();
    limits.min().map_or(THREADS_UNKNOWN, |most| most / 8 * 7).max(THREADS_LEAST)
}

/// The memory of the machine, or of the container if that is less, in bytes.
pub fn memory() -> u64 {
    let info = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let total = info.lines().find_map(|line| line.strip_prefix("MemTotal:")?.strip_suffix("kB"));
    let of_machine = total.and_then(|kib| kib.trim().parse::<u64>().ok()?.checked_mul(1024));
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    // The names of the file in versions 2 and 1 of control groups.
    let files = ["memory.max", "memory.limit_in_bytes"];
    let files = files.into_iter().flat_map(|file| group_files(&groups, "memory", file));
    let of_groups = files.filter_map(number_in).map(|bytes| bytes as u64);
    of_groups.fold(of_machine.unwrap_or(MEMORY_UNKNOWN), u64::min)
}

/// The number in the file at `path`. `None` if it contains no number, such as `max`.
fn number_in(path: impl AsRef<Path>) -> Option<usize> {
    fs::read_to_string(path).ok()?.trim().parse().ok()
}

/// The paths of `file` of `controller`, in the control groups that `/proc/self/cgroup` names and in their parents.
fn group_files(groups: &str, controller: &str, file: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for line in groups.lines() {
        let mut parts = line.splitn(3, ':').skip(1);
        let (Some(controllers), Some(group)) = (parts.next(), parts.next()) else { continue };
        let root = match controllers {
            "" => "",
            _ if controllers.split(',').any(|name| name == controller) => controller,
            _ => continue,
        };
        let root = Path::new("/sys/fs/cgroup").join(root);
        let group = Path::new(group.trim_start_matches('/'));
        files.extend(group.ancestors().map(|group| root.join(group).join(file)));
    }
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_has_some_threads_and_not_more_than_maps_allow() {
        let threads = threads();
        assert!(threads >= THREADS_LEAST);
        if let Some(maps) = number_in("/proc/sys/vm/max_map_count") {
            assert!(threads * MAPS_A_THREAD < maps.max(5 * THREADS_LEAST), "{threads} of {maps}");
        }
    }

    #[test]
    fn the_memory_is_in_bytes() {
        assert!((64 << 20..1 << 46).contains(&memory()), "{}", memory());
    }

    #[test]
    fn the_limits_of_a_group_and_of_those_around_it_count() {
        let files = |groups: &str| -> Vec<String> {
            group_files(groups, "pids", "pids.max")
                .iter()
                .map(|path| path.display().to_string())
                .collect()
        };
        assert_eq!(files("0::/\n"), ["/sys/fs/cgroup/pids.max"]);
        assert_eq!(
            files("0::/a.slice/b.service\n"),
            [
                "/sys/fs/cgroup/a.slice/b.service/pids.max",
                "/sys/fs/cgroup/a.slice/pids.max",
                "/sys/fs/cgroup/pids.max"
            ]
        );
        let old = "12:cpu,cpuacct:/x\n5:pids:/docker/1:2\n";
        assert_eq!(files(old)[0], "/sys/fs/cgroup/pids/docker/1:2/pids.max");
        assert_eq!(files("nonsense"), Vec::<String>::new());
    }
}
