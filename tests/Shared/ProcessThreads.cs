namespace Barnabas.Shared;

/// <summary>Reads the threads of a Linux process from /proc, while they start and exit. Stateless.</summary>
internal static class ProcessThreads
{
    /// <summary>Returns the directory of each thread, with the content of one of its files.</summary>
    public static List<(string Directory, string Text)> Read(int processId, string file)
    {
        var threads = new List<(string, string)>();
        foreach (var directory in Directory.GetDirectories($"/proc/{processId}/task"))
        {
            try
            {
                threads.Add((directory, File.ReadAllText(Path.Combine(directory, file))));
            }
            catch (IOException)
            {
                // The thread has exited since the listing.
            }
        }

        return threads;
    }

    /// <summary>
    /// Waits until a process has this many children, and returns their IDs. One reading may miss a child or list it twice, because the
    /// children of an exiting thread move to another thread.
    /// </summary>
    public static int[] WaitForChildren(int processId, int count)
    {
        int[] children = [];
        Polling.Until(() =>
            (
                children = [
                    .. Read(processId, "children")
                        .SelectMany(thread => thread.Text.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                        .Select(int.Parse)
                        .Distinct(),
                ]
            ).Length == count
        );
        return children;
    }
}
