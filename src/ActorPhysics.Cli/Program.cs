using ActorPhysics.Cli;

// A vendor's SDK may block a socket's thread to fetch credentials, so commands that may read an archive are left out.
if (args is not ["archive" or "backup" or "restore" or "entities", ..])
{
    InlineCompletions.Enable();
}

using IDisposable? traces = TraceExport.StartIfConfigured();
return await CommandTree.RunAsync(args, handlesSignals: true, CancellationToken.None).ConfigureAwait(false);
