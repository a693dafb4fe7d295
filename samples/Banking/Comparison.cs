using Spectre.Console;

namespace ActorPhysics.Samples.Banking;

/// <summary>The same bank with the same tellers on two hosts, all accounts in one group on either, one after the other on one machine: only the ratio means something elsewhere.</summary>
internal static class Comparison
{
    public static async Task<int> RunAsync(DemonstrationPlan plan, string folder)
    {
        double standalone = await MeasureAsync(plan, BankHostKind.Standalone, "OneGroup", folder);
        double akka = await MeasureAsync(plan, BankHostKind.Akka, "AkkaOneGroup", folder);
        AnsiConsole.WriteLine($"The Akka.NET host does {akka / standalone:P1} of what standalone nodes do, with {plan.Tellers} clients.");
        return 0;
    }

    private static async Task<double> MeasureAsync(DemonstrationPlan plan, BankHostKind kind, string name, string folder)
    {
        await using IBankHost bank = await Hosts.OpenAsync(kind, Directory.CreateDirectory(Path.Combine(folder, name)).FullName, plan.Journal, isOneGroup: true);
        double perSecond = (await new Demonstration(plan).MeasureAsync(bank, warmUp: TimeSpan.Zero)).PerSecond;
        AnsiConsole.WriteLine($"{name}: {perSecond:N0} transfers per second");
        return perSecond;
    }
}
