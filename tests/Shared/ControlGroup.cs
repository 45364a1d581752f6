namespace Barnabas.Shared;

/// <summary>A cgroup v1 with limits, beneath the cgroup of this process. Owned by its test.</summary>
public sealed class ControlGroup : IDisposable
{
    private readonly string _path;

    /// <summary>Creates a cgroup of a controller, such as <c>memory</c>.</summary>
    public ControlGroup(string controller) =>
        _path = Directory.CreateDirectory(Path.Join(FindOwn(controller), $"barnabas-{Guid.NewGuid():N}")).FullName;

    /// <summary>The shell command with which a shell enters the cgroup.</summary>
    public string EnterCommand => $"echo $$ >'{_path}/cgroup.procs'";

    /// <summary>The contents of one of the cgroup's files.</summary>
    public string this[string name]
    {
        get => File.ReadAllText(Path.Join(_path, name));
        set => File.WriteAllText(Path.Join(_path, name), value);
    }

    /// <summary>Returns whether such a cgroup can be created. Version 2 allows no limits beneath a cgroup with processes.</summary>
    public static bool CanCreate(string controller)
    {
        try
        {
            new ControlGroup(controller).Dispose();
            return true;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Removes the cgroup, whose processes must have ended.</summary>
    public void Dispose() => Directory.Delete(_path);

    private static string FindOwn(string controller) =>
        File.ReadLines("/proc/self/cgroup")
            .Select(line => line.Split(':', 3))
            .Where(fields => fields[1].Split(',').Contains(controller))
            .Select(fields => $"/sys/fs/cgroup/{controller}{fields[2]}")
            .FirstOrDefault(Directory.Exists)
        ?? throw new IOException($"this process has no cgroup v1 for {controller}");
}
