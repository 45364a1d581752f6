using Barnabas.Simulation.Handlers;
using Xunit.Runner.InProc.SystemConsole;

return args is [HandlerProcess.Argument, .. var seeds] ? HandlerProcess.Serve(seeds) : await ConsoleRunner.Run(args);
