using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Samples.Banking;

/// <summary>One node of the bank, as the process that it is: an ordinary generic host.</summary>
internal static class BankNode
{
    public static async Task<int> RunAsync(string settings)
    {
        // What it has to say stands beside its settings.
        await using var log = new StreamWriter(Path.ChangeExtension(settings, ".log"), append: true) { AutoFlush = true };
        Console.SetOut(log);

        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.AddSimpleConsole(console => (console.SingleLine, console.TimestampFormat) = (true, "HH:mm:ss.fff "));
        builder.Configuration.AddHocon(settings);
        builder.Services.AddSingleton<IDiskListener>(new SlowDisk(settings));
        builder.Services.AddStandaloneActorPhysics(builder.Configuration, machines => machines.Add("bank", () => new Bank(), BankJson.Default));
        await builder.Build().RunAsync();
        return Environment.ExitCode;
    }
}
