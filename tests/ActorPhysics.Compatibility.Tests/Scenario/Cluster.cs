using System.Buffers;
using System.Collections.Concurrent;
using System.Text;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Compatibility.Tests.Scenario;

/// <summary>The nodes of a data set, in either host. Deposits go as raw requests, because no client can resume the session of another process.</summary>
internal abstract class Cluster(DataSet set) : IAsyncDisposable
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    /// <summary>A century: stored sessions must be alive whenever the tests run.</summary>
    protected const int SessionDays = 36_500;

    private static readonly GroupId LedgerGroup = new(1);
    private static readonly StateMachineCodecs<Deposit, Balance, AskBalance, Balance> Codecs = StateMachineCodecs<Deposit, Balance, AskBalance, Balance>.Json;

    private int _leader;

    /// <summary>The idempotency key of each notice whose delivery was attempted. Every attempt fails, so the effects stay owed.</summary>
    public ConcurrentDictionary<string, string> Notices { get; } = new(StringComparer.Ordinal);

    public bool RestoredSnapshot { get; private set; }

    public abstract TransactionClient Transactions { get; }

    protected DataSet Set { get; } = set;

    protected int[] Ports { get; } = LoopbackPorts.Find(set.Nodes);

    public abstract Task StartAsync();

    public abstract ValueTask DisposeAsync();

    public async Task<ulong> OpenSessionAsync(ulong nonce)
    {
        byte[] result = await CommandAsync(new CommandView { Kind = CommandKind.OpenSession, Session = new SessionId(nonce) });
        return SessionOpened.TryRead(result, out SessionOpened opened) ? opened.Session.Value : throw new InvalidDataException("no session was opened");
    }

    public async Task<long> DepositAsync(ulong session, ulong sequence, Deposit deposit) => CentsOf(await CommandAsync(new CommandView
    {
        Kind = CommandKind.User,
        Session = new SessionId(session),
        Sequence = new CommandSequence(sequence),
        Payload = Encode(Codecs.Command, deposit),
    }));

    public async Task<long> BalanceAsync(string account) => CentsOf(await RequestAsync(
        RequestKind.Read,
        ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(new ReadOperation { Query = Encode(Codecs.Query, new AskBalance(account)), Level = ConsistencyLevel.StrongRead })));

    public async Task WaitForNoticesAsync(int count)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        while (Notices.Count < count)
        {
            await Task.Delay(20, deadline.Token);
        }
    }

    /// <summary>Sends an encoded <see cref="ClientRequest"/> to the node with this index.</summary>
    protected abstract Task<Response> SendAsync(int index, byte[] request, CancellationToken cancellation);

    protected void Register(StateMachineRegistry machines) => machines.Add("ledger", () => new Ledger(() => RestoredSnapshot = true));

    protected Task<DeliveryResult> DeliverAsync(EffectDelivery delivery, CancellationToken cancellation)
    {
        Notices[Encoding.UTF8.GetString(delivery.Effect.Payload.Span)] = delivery.IdempotencyKey.ToString();
        return Task.FromResult(DeliveryResult.Failed("the mail server is down"));
    }

    /// <summary>The settings that both hosts share.</summary>
    /// <param name="members">Appended to the ledger group's settings.</param>
    protected string SettingsOf(int node, string members) => $$"""
        actorphysics {
          cluster { id = shop, nodes = [ {{string.Join(", ", Ports.Select((port, index) => $"{{ id = {index + 1}, name = n{index + 1}, address = \"127.0.0.1:{port}\" }}"))}} ] }
          node.id = {{node}}
          groups = [ { id = 1, name = ledger, machine = ledger{{members}} }{{(Set.HasSpace ? ", { id = 2, name = config, machine = config, members = [1] }" : "")}} ]
          config { group = {{(Set.HasSpace ? 2 : 0)}}, report-interval = 200 ms }
          spaces = [ {{(Set.HasSpace ? "{ name = stock, machine = kv, shards = 2, replicas = 1 }" : "")}} ]
          snapshots.every-entries = 20
          effects { min-backoff = 1 s, max-backoff = 1 s, max-attempts = 1000000 }
        }
        """;

    private static byte[] Encode<T>(ICommandCodec<T> codec, T value)
    {
        var output = new ArrayBufferWriter<byte>();
        codec.Encode(value, output);
        return output.WrittenSpan.ToArray();
    }

    private static long CentsOf(byte[] result) => Codecs.Result.TryDecode(result, out Balance? balance, out string? error) ? balance.Cents : throw new InvalidDataException(error);

    private Task<byte[]> CommandAsync(CommandView command) => RequestAsync(RequestKind.Command, ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(command));

    private async Task<byte[]> RequestAsync(RequestKind kind, byte[] operation)
    {
        byte[] request = ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(
            new ClientRequest { RequestId = new RequestId(1), Group = LedgerGroup, PatienceMs = 10_000, Kind = kind, Operation = operation });
        using var deadline = new CancellationTokenSource(Timeout);
        while (true)
        {
            Response response = await SendAsync(_leader, request, deadline.Token);
            if (response.Outcome == ResponseOutcome.Ok)
            {
                return response.Result;
            }

            await Task.Delay(20, CancellationToken.None);
            if (deadline.IsCancellationRequested || response.Outcome is ResponseOutcome.SessionExpired or ResponseOutcome.BadRequest or ResponseOutcome.Refused)
            {
                throw new InvalidOperationException($"{response.Outcome}: {response.Detail}");
            }

            _leader = (_leader + 1) % Set.Nodes;
        }
    }

    protected sealed record Response(ResponseOutcome Outcome, byte[] Result, string Detail)
    {
        public static Response Of(in ClientResponse response) => new(response.Outcome, response.Result.ToArray(), Encoding.UTF8.GetString(response.Detail));
    }
}
