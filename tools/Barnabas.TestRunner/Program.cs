using System.Runtime.InteropServices;
using Barnabas.TestRunner;

// The working directory is the root of the checkout.
try
{
    if (Options.Parse(args) is not { } options)
    {
        using var usage = new StreamReader(typeof(Options).Assembly.GetManifestResourceStream("Usage.txt")!);
        Console.Write(usage.ReadToEnd());
        return 0;
    }

    using var results = ResultFolder.Lock();
    using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Children.OnInterrupt);
    using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, _ => Children.KillAll());
    using var hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, _ => Children.KillAll());
    TestEnvironment.Apply(options);
    var report = await new Schedule(options).RunAsync();
    return Children.IsInterrupted ? 130 : report.Print(options);
}
catch (UsageException error)
{
    Console.Error.WriteLine($"test: {error.Message}");
    return 2;
}
