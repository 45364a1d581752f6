using Barnabas.Bench;
using Barnabas.Bench.Coordinators;
using Barnabas.Bench.Schedules;
using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Jobs;
using BenchmarkDotNet.Running;
using BenchmarkDotNet.Toolchains.InProcess.Emit;

if (args is ["cleaner", .. var options])
{
    return CleanerLatency.Run(options);
}

if (args is ["access"])
{
    return AuthorizationLatency.Run();
}

if (args is ["coordinators", .. var rest])
{
    return CoordinatorBench.Run(rest);
}

if (args is ["schedule", .. var scheduleOptions])
{
    return ScheduleBench.Run(scheduleOptions);
}

// Run in-process, because building a project for each benchmark takes longer than the benchmarks themselves.
var job = Job.ShortRun.WithToolchain(InProcessEmitToolchain.Instance);
BenchmarkSwitcher.FromAssembly(typeof(Program).Assembly).Run(args, DefaultConfig.Instance.AddJob(job));
return 0;
