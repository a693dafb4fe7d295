using System.CommandLine;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Streams;

namespace ActorPhysics.Cli.Commands;

/// <summary>The arguments that name a stream, and the choice of its space.</summary>
internal sealed class StreamAccess
{
    private readonly ClusterAccess _access = new();
    private readonly Option<string?> _space = new("--space", "-s") { Description = "The space. Not needed if only one runs the stream machine, or only one has the stream." };
    private readonly Option<bool> _json = JsonText.Option();
    private readonly DataArgument? _stream;

    public StreamAccess(string name, string description, bool namesStream = true)
    {
        Command = new Command(name, description) { _space, _json };
        _access.AddTo(Command, withGroup: false);
        if (namesStream)
        {
            _stream = new DataArgument("stream") { Description = "The stream's name: 1 to 1024 bytes of UTF-8." };
            Command.Add(_stream);
        }
    }

    public Command Command { get; }

    public string StreamOf(ParseResult parsed) => parsed.GetValue(_stream!)!;

    public bool IsJson(ParseResult parsed) => parsed.GetValue(_json);

    public Command Runs(Func<ParseResult, StreamClient, CancellationToken, Task<int>> action, params Option[] options)
    {
        Array.ForEach(options, Command.Add);
        Command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await _access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            string space = await ChooseSpaceAsync(client, parsed, cancellation).ConfigureAwait(false);
            return await action(parsed, new StreamClient(client, space), cancellation).ConfigureAwait(false);
        });
        return Command;
    }

    private async Task<string> ChooseSpaceAsync(ActorPhysicsClient client, ParseResult parsed, CancellationToken cancellation)
    {
        var machines = (await new ControlClient(client).SpacesAsync(cancellation).ConfigureAwait(false)).ToLookup(each => each.Settings.Specification == "stream", each => each.Settings.Name);
        if (parsed.GetValue(_space) is { } named)
        {
            return machines[false].Contains(named) ? throw new ArgumentException($"space '{named}' does not run the stream machine") : named;
        }

        List<string> spaces = [.. machines[true]];
        if (spaces.Count > 1 && _stream is not null)
        {
            string stream = StreamOf(parsed);
            StreamInfo[] found = await Task.WhenAll(spaces.Select(space => new StreamClient(client, space).DescribeAsync(stream, cancellation))).ConfigureAwait(false);
            List<string> holders = [.. spaces.Where((_, at) => found[at] != new StreamInfo())];
            spaces = holders.Count > 0 ? holders : spaces.Contains(stream) ? [stream] : spaces;
        }

        return spaces switch
        {
            [var only] => only,
            [] => throw new ArgumentException("no space runs the stream machine; create one with: actorphysics spaces create NAME --machine stream"),
            _ => throw new ArgumentException($"choose a space with --space: {string.Join(", ", spaces)}"),
        };
    }
}
