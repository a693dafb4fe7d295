using ActorPhysics.Cli;

// Completions of sockets run on the thread that saw them: measured, each hop between threads costs more than an fsync. It must be set
// before the first socket exists. Commands that may read an archive do without, because a vendor's SDK may block there to fetch credentials.
if (args is not ["archive" or "backup" or "restore" or "entities", ..])
{
    Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");
}

using IDisposable? traces = TraceExport.StartIfConfigured();
return await CommandTree.RunAsync(args, handlesSignals: true, CancellationToken.None).ConfigureAwait(false);
