using Barnabas.Histories.Checks;
using Barnabas.Histories.Model;

// Usage: dotnet run --project tests/Barnabas.Histories -- FILE... Each file is a history with one JSON object per line. Prints the activity
// and the anomalies of each file, and exits with 1 if there is an anomaly.
var found = 0;
foreach (var path in args)
{
    var history = HistoryReader.Read(File.ReadLines(path));
    Console.WriteLine($"{path}: {new Coverage(history)}");
    foreach (var anomaly in Checker.Find(history))
    {
        Console.WriteLine($"  {anomaly}");
        found++;
    }
}

Console.WriteLine($"{found} anomalies in {args.Length} histories");
return found == 0 ? 0 : 1;
