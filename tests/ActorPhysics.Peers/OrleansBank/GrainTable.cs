using Npgsql;
using Orleans.Serialization;
using Orleans.Storage;

namespace ActorPhysics.Peers.OrleansBank;

/// <summary>Grain storage at the least cost that keeps its contract: one statement that checks the ETag, and Orleans' binary format.</summary>
internal sealed class GrainTable(NpgsqlDataSource source, Serializer serializer) : IGrainStorage
{
    public async Task CreateAsync()
    {
        await using NpgsqlCommand command = Command("CREATE TABLE grain_state (key text PRIMARY KEY, etag text NOT NULL, state bytea NOT NULL)");
        await command.ExecuteNonQueryAsync();
    }

    public async Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        await using NpgsqlCommand command = Command("SELECT etag, state FROM grain_state WHERE key = $1", Key(stateName, grainId));
        await using NpgsqlDataReader reader = await command.ExecuteReaderAsync();
        if (await reader.ReadAsync())
        {
            (grainState.RecordExists, grainState.ETag, grainState.State) = (true, (string)reader[0], serializer.Deserialize<T>((byte[])reader[1]));
        }
        else
        {
            Reset(grainState);
        }
    }

    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        string key = Key(stateName, grainId), next = Random.Shared.GetHexString(16);
        byte[] state = serializer.SerializeToArray(grainState.State);
        await (grainState.ETag is { } expected
            ? ChangeRowAsync("UPDATE grain_state SET etag = $2, state = $3 WHERE key = $1 AND etag = $4", key, next, state, expected)
            : ChangeRowAsync("INSERT INTO grain_state VALUES ($1, $2, $3) ON CONFLICT DO NOTHING", key, next, state));
        (grainState.RecordExists, grainState.ETag) = (true, next);
    }

    public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        if (grainState.ETag is { } expected)
        {
            await ChangeRowAsync("DELETE FROM grain_state WHERE key = $1 AND etag = $2", Key(stateName, grainId), expected);
        }

        Reset(grainState);
    }

    private static string Key(string stateName, GrainId grainId) => $"{stateName}:{grainId}";

    private static void Reset<T>(IGrainState<T> grainState) =>
        (grainState.RecordExists, grainState.ETag, grainState.State) = (false, null, Activator.CreateInstance<T>());

    private async Task ChangeRowAsync(string sql, params object[] values)
    {
        await using NpgsqlCommand command = Command(sql, values);
        if (await command.ExecuteNonQueryAsync() == 0)
        {
            throw new InconsistentStateException($"The ETag of {values[0]} has changed.");
        }
    }

    private NpgsqlCommand Command(string sql, params object[] values)
    {
        NpgsqlCommand command = source.CreateCommand(sql);
        foreach (object value in values)
        {
            command.Parameters.Add(new NpgsqlParameter { Value = value });
        }

        return command;
    }
}
